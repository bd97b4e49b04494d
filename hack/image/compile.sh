#!/bin/sh
# Compiles the workspace after sources were copied to the given directories, and puts the binaries
# of those directories into /out.
# Usage: compile.sh [DIRECTORY...]
set -eu

case $BUILD_PROFILE in
release) output=release features='' ;;
# Without jemalloc, which takes longer to compile than any crate.
dev) output=debug features=--no-default-features ;;
*)
	echo "PROFILE must be release or dev, not '$BUILD_PROFILE'" >&2
	exit 2
	;;
esac

jobs=$BUILD_JOBS
[ "$jobs" != auto ] || jobs=$(sh "$(dirname "$0")/jobs.sh" "$BUILD_PROFILE")

export CARGO_TARGET_DIR=target CARGO_INCREMENTAL=0
export CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_DEV_STRIP=symbols
export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=false CARGO_PROFILE_DEV_OVERFLOW_CHECKS=false
# Like a release. Code for unwinding would only take time to compile.
export CARGO_PROFILE_DEV_PANIC=abort
export CC_aarch64_unknown_linux_musl=musl-gcc
# The outline atomics of Debian's libgcc need a glibc symbol, which fails jemalloc's link checks.
export CFLAGS_aarch64_unknown_linux_musl=-mno-outline-atomics

# COPY keeps modification times, so Cargo would consider the placeholders' output up to date.
[ $# -eq 0 ] || find "$@" -name '*.rs' -exec touch {} +

# Always all default members: another selection would change the dependencies' features.
target=$(uname -m)-unknown-linux-musl
cargo build --locked --jobs "$jobs" --profile "$BUILD_PROFILE" --target "$target" \
	--bins ${features:+"$features"}

mkdir -p /out
for directory; do
	case $directory in
	broker/src) cp "target/$target/$output/barnabas-broker" /out ;;
	cli) cp "target/$target/$output/barnabas" /out ;;
	operator) cp "target/$target/$output/barnabas-operator" /out ;;
	esac
done
