#!/bin/sh
# Builds the manual as a site in the directory $1. Fails on a broken link or anchor.
set -eu
MERMAID=11.17.2
MERMAID_SHA256=6ad2f42c3fc26bbf9e45cbb6d11898972573ea52b33a5f4ff51952899f950ffd

mkdir -p "${1:?usage: build.sh DIRECTORY}"
site=$(cd "$1" && pwd)
cd "$(dirname "$0")"
for program in git npm python3; do
  command -v $program >/dev/null || { echo "error: install $program to build the site" >&2; exit 1; }
done

versions=$({ cat requirements.txt; echo $MERMAID; python3 --version; } | cksum | cut -d ' ' -f 1)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/barnabas/site-$versions
if [ ! -e "$tools/complete" ]; then
  rm -rf "$tools"
  python3 -m pip install --quiet --disable-pip-version-check --root-user-action ignore \
    --no-warn-conflicts --target "$tools" -r requirements.txt
  # The theme would load Mermaid from a CDN.
  archive=$tools/$(cd "$tools" && npm pack --silent mermaid@$MERMAID)
  echo "$MERMAID_SHA256  $archive" | shasum --algorithm 256 --check --quiet
  tar -xzf "$archive" -C "$tools" --strip-components 2 package/dist/mermaid.min.js
  touch "$tools/complete"
fi

PYTHONPATH=$tools PYTHONDONTWRITEBYTECODE=1 MERMAID_JS=$tools/mermaid.min.js \
  python3 -m mkdocs build --strict --site-dir "$site"
echo "To read the site, run: python3 -m http.server --bind 127.0.0.1 --directory '$site'"
