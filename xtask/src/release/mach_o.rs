//! What can be checked in a program for macOS without a Mac to run it.

use barnabas_testkit::artifacts::Architecture;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use object::macho::{self, MachHeader64};
use object::read::macho::{LoadCommandVariant, MachHeader};
use object::{LittleEndian, ReadRef};
use sha2::{Digest, Sha256};

/// What every Mac has.
const SYSTEM_LIBRARIES: [&str; 3] = [
    "/System/Library/Frameworks/CoreFoundation.framework/Versions/A/CoreFoundation",
    "/System/Library/Frameworks/Security.framework/Versions/A/Security",
    "/usr/lib/libSystem.B.dylib",
];
/// No symbol is unknown, and each is taken from the library that the linker has found it in.
const BOUND: u32 = macho::MH_NOUNDEFS | macho::MH_TWOLEVEL;
/// `CSMAGIC_CODEDIRECTORY` of the kernel's `cs_blobs.h`, which has the layout of a signature.
const CODE_DIRECTORY: usize = 0xfade_0c02;
/// `CS_ADHOC`: there are hashes, but no signer.
const AD_HOC: usize = 2;

/// Fails unless this is a program for that processor which needs nothing but macOS.
pub(super) fn check(program: &[u8], architecture: Architecture) -> Result<()> {
    let endian = LittleEndian;
    let header = MachHeader64::<LittleEndian>::parse(program, 0).context("it is no Mach-O file")?;
    let processor = match architecture {
        Architecture::Amd64 => macho::CPU_TYPE_X86_64,
        Architecture::Arm64 => macho::CPU_TYPE_ARM64,
    };
    ensure!(header.cputype(endian) == processor, "it is not for {}", architecture.name());
    ensure!(header.filetype(endian) == macho::MH_EXECUTE, "it is no program");
    ensure!(header.flags(endian) & BOUND == BOUND, "it has symbols without a library");
    let mut is_signed = false;
    let mut commands = header.load_commands(endian, program, 0)?;
    while let Some(command) = commands.next()? {
        match command.variant()? {
            LoadCommandVariant::Dylib(library) => {
                let name = String::from_utf8_lossy(command.string(endian, library.dylib.name)?);
                ensure!(SYSTEM_LIBRARIES.contains(&&*name), "it loads {name}: a Mac may lack it");
            }
            LoadCommandVariant::LinkeditData(data) if command.cmd() == macho::LC_CODE_SIGNATURE => {
                let parts = program.split_at_checked(usize::try_from(data.dataoff.get(endian))?);
                let fits = parts.and_then(|(code, signature)| is_signature_of(code, signature));
                ensure!(fits == Some(true), "its signature does not fit it: macOS would kill it");
                is_signed = true;
            }
            _ => {}
        }
    }
    let may_run = is_signed || architecture == Architecture::Amd64;
    ensure!(may_run, "it has no signature: macOS on arm64 would kill it");
    Ok(())
}

/// Whether it is ad hoc, and has the hash of each page. A program is stripped after the linker has
/// signed it, so the signature may be that of other bytes. None if the signature is cut short.
fn is_signature_of(code: &[u8], signature: &[u8]) -> Option<bool> {
    let number = |bytes: &[u8], at: u64| {
        usize::try_from(u32::from_be_bytes(*bytes.read_at::<[u8; 4]>(at).ok()?)).ok()
    };
    // The first entry of the index says where the directory is.
    let directory = signature.get(number(signature, 16)?..)?;
    let (kind, flags) = (number(directory, 0)?, number(directory, 12)?);
    let hashes = directory.get(number(directory, 16)?..)?;
    let page_bytes = 1_usize.checked_shl(u32::from(*directory.get(39)?))?;
    let expected: Vec<u8> = code.chunks(page_bytes).flat_map(Sha256::digest).collect();
    Some(kind == CODE_DIRECTORY && flags & AD_HOC != 0 && hashes.starts_with(&expected))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SYSTEM: &str = "/usr/lib/libSystem.B.dylib";

    /// A header for arm64 with one library and room for a signature, which begins at byte 256.
    fn unsigned(library: &str, flags: u32, commands: u32) -> Vec<u8> {
        let header = [macho::MH_MAGIC_64, macho::CPU_TYPE_ARM64, 0, macho::MH_EXECUTE];
        let load = [macho::LC_LOAD_DYLIB, 80, 24, 0, 0, 0];
        let words = header.into_iter().chain([commands, 96, flags, 0]).chain(load);
        let mut program: Vec<u8> =
            words.flat_map(u32::to_le_bytes).chain(library.bytes()).collect();
        program.resize(112, 0);
        program.extend([macho::LC_CODE_SIGNATURE, 16, 256, 92].map(u32::to_le_bytes).concat());
        program.resize(256, 0);
        program
    }

    fn signed(library: &str, flags: u32) -> Vec<u8> {
        let mut program = unsigned(library, flags, 2);
        let hash = Sha256::digest(&program);
        let index = [0xfade_0cc0, 92, 1, 0, 20];
        let directory = [0xfade_0c02, 72, 0, 2, 40, 0, 0, 1, 256, 0x2002_000c];
        program.extend(index.into_iter().chain(directory).flat_map(u32::to_be_bytes));
        program.extend(hash);
        program
    }

    #[test]
    fn what_a_mac_would_not_run_is_refused() {
        let good = signed(SYSTEM, BOUND);
        check(&good, Architecture::Arm64).unwrap();
        let mut changed = good.clone();
        changed[200] = 1;
        for (program, architecture, cause) in [
            (b"\x7fELF".repeat(20), Architecture::Arm64, "no Mach-O"),
            (good.clone(), Architecture::Amd64, "not for amd64"),
            (signed(SYSTEM, 0), Architecture::Arm64, "without a library"),
            (signed("/opt/libz.dylib", BOUND), Architecture::Arm64, "loads /opt/libz.dylib"),
            (unsigned(SYSTEM, BOUND, 1), Architecture::Arm64, "no signature"),
            (changed, Architecture::Arm64, "does not fit"),
            (good[..270].to_vec(), Architecture::Arm64, "does not fit"),
        ] {
            let said = check(&program, architecture).unwrap_err().to_string();
            assert!(said.contains(cause), "{cause}: {said}");
        }
    }
}
