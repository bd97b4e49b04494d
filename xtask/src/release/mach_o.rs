//! Static checks of macOS binaries, which need no Mac.

use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::cache::sha256;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use object::macho::{self, MachHeader64};
use object::read::macho::{LoadCommandVariant, MachHeader};
use object::{LittleEndian, ReadRef};

/// Libraries that ship with macOS.
const SYSTEM_LIBRARIES: [&str; 3] = [
    "/System/Library/Frameworks/CoreFoundation.framework/Versions/A/CoreFoundation",
    "/System/Library/Frameworks/Security.framework/Versions/A/Security",
    "/usr/lib/libSystem.B.dylib",
];
/// Header flags: no undefined symbols, and each symbol bound to a specific library.
const BOUND: u32 = macho::MH_NOUNDEFS.0 | macho::MH_TWOLEVEL.0;
/// `CSMAGIC_CODEDIRECTORY` of the kernel's `cs_blobs.h`, which has the layout of a signature.
const CODE_DIRECTORY: usize = 0xfade_0c02;
/// `CS_ADHOC`: there are hashes, but no signer.
const AD_HOC: usize = 2;

/// Checks that this is an executable for `architecture` that needs only system libraries.
pub(super) fn check(binary: &[u8], architecture: Architecture) -> Result<()> {
    let endian = LittleEndian;
    let header = MachHeader64::<LittleEndian>::parse(binary, 0).context("not a Mach-O file")?;
    let processor = match architecture {
        Architecture::Amd64 => macho::CPU_TYPE_X86_64,
        Architecture::Arm64 => macho::CPU_TYPE_ARM64,
    };
    ensure!(header.cputype(endian) == processor, "the binary is not for {}", architecture.name());
    ensure!(header.filetype(endian) == macho::MH_EXECUTE, "not an executable");
    ensure!(header.flags(endian).0 & BOUND == BOUND, "the binary has symbols without a library");
    let mut is_signed = false;
    let mut commands = header.load_commands(endian, binary, 0)?;
    while let Some(command) = commands.next()? {
        match command.variant()? {
            LoadCommandVariant::Dylib(library) => {
                let name = String::from_utf8_lossy(command.string(endian, library.dylib.name)?);
                ensure!(
                    SYSTEM_LIBRARIES.contains(&&*name),
                    "the binary loads {name}, which is not a system library"
                );
            }
            LoadCommandVariant::LinkeditData(data) if command.cmd() == macho::LC_CODE_SIGNATURE => {
                let parts = binary.split_at_checked(usize::try_from(data.dataoff.get(endian))?);
                let fits = parts.and_then(|(code, signature)| is_signature_of(code, signature));
                ensure!(
                    fits == Some(true),
                    "the code signature does not match; macOS would kill the process"
                );
                is_signed = true;
            }
            _ => {}
        }
    }
    let may_run = is_signed || architecture == Architecture::Amd64;
    ensure!(may_run, "no signature; macOS on arm64 would kill the process");
    Ok(())
}

/// Whether `signature` is ad hoc and matches every page of `code`. Stripping happens after signing
/// and may invalidate it. Returns `None` if the signature is truncated.
fn is_signature_of(code: &[u8], signature: &[u8]) -> Option<bool> {
    let number = |bytes: &[u8], at: u64| {
        usize::try_from(u32::from_be_bytes(*bytes.read_at::<[u8; 4]>(at).ok()?)).ok()
    };
    // The first index entry holds the code directory's offset.
    let directory = signature.get(number(signature, 16)?..)?;
    let (kind, flags) = (number(directory, 0)?, number(directory, 12)?);
    let hashes = directory.get(number(directory, 16)?..)?;
    let page_bytes = 1_usize.checked_shl(u32::from(*directory.get(39)?))?;
    let expected: Vec<u8> = code.chunks(page_bytes).flat_map(sha256).collect();
    Some(kind == CODE_DIRECTORY && flags & AD_HOC != 0 && hashes.starts_with(&expected))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SYSTEM: &str = "/usr/lib/libSystem.B.dylib";

    /// A header for arm64 with one library and room for a signature, which begins at byte 256.
    fn unsigned(library: &str, flags: u32, commands: u32) -> Vec<u8> {
        let header = [macho::MH_MAGIC_64, macho::CPU_TYPE_ARM64.0, 0, macho::MH_EXECUTE.0];
        let load = [macho::LC_LOAD_DYLIB.0, 80, 24, 0, 0, 0];
        let words = header.into_iter().chain([commands, 96, flags, 0]).chain(load);
        let mut binary: Vec<u8> = words.flat_map(u32::to_le_bytes).chain(library.bytes()).collect();
        binary.resize(112, 0);
        binary.extend([macho::LC_CODE_SIGNATURE.0, 16, 256, 92].map(u32::to_le_bytes).concat());
        binary.resize(256, 0);
        binary
    }

    fn signed(library: &str, flags: u32) -> Vec<u8> {
        let mut binary = unsigned(library, flags, 2);
        let hash = sha256(&binary);
        let index = [0xfade_0cc0, 92, 1, 0, 20];
        let directory = [0xfade_0c02, 72, 0, 2, 40, 0, 0, 1, 256, 0x2002_000c];
        binary.extend(index.into_iter().chain(directory).flat_map(u32::to_be_bytes));
        binary.extend(hash);
        binary
    }

    #[test]
    fn rejects_binaries_that_macos_cannot_run() {
        let good = signed(SYSTEM, BOUND);
        check(&good, Architecture::Arm64).unwrap();
        let mut changed = good.clone();
        changed[200] = 1;
        for (binary, architecture, cause) in [
            (b"\x7fELF".repeat(20), Architecture::Arm64, "not a Mach-O"),
            (good.clone(), Architecture::Amd64, "not for amd64"),
            (signed(SYSTEM, 0), Architecture::Arm64, "without a library"),
            (signed("/opt/libz.dylib", BOUND), Architecture::Arm64, "loads /opt/libz.dylib"),
            (unsigned(SYSTEM, BOUND, 1), Architecture::Arm64, "no signature"),
            (changed, Architecture::Arm64, "does not match"),
            (good[..270].to_vec(), Architecture::Arm64, "does not match"),
        ] {
            let message = check(&binary, architecture).unwrap_err().to_string();
            assert!(message.contains(cause), "{cause}: {message}");
        }
    }
}
