//! The memory that this process may use.

use std::fs;
use std::path::Path;

/// The lowest limit of the process's cgroups and their ancestors, or else the machine's memory.
pub(super) fn limit() -> Option<usize> {
    from_files(|path| fs::read_to_string(path).ok())
}

/// The resident memory that no file backs.
pub(super) fn resident() -> Option<usize> {
    anonymous_pages(&fs::read_to_string("/proc/self/statm").ok()?)?
        .checked_mul(rustix::param::page_size())
}

fn anonymous_pages(statm: &str) -> Option<usize> {
    let mut pages = statm.split_whitespace().skip(1).map(|it| it.parse::<usize>().ok());
    let (resident, shared) = (pages.next()??, pages.next()??);
    resident.checked_sub(shared)
}

fn from_files(read: impl Fn(&Path) -> Option<String>) -> Option<usize> {
    let meminfo = read(Path::new("/proc/meminfo"))?;
    let total = meminfo.strip_prefix("MemTotal:")?.split_whitespace().next()?;
    let mut limit = total.parse::<usize>().ok()?.checked_mul(1024)?;
    for line in read(Path::new("/proc/self/cgroup")).unwrap_or_default().lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (mount, file) = match fields.next()? {
            "" => ("/sys/fs/cgroup", "memory.max"),
            names if names.split(',').any(|name| name == "memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
            }
            _ => continue,
        };
        // A container may see its own cgroup as the root, under the host's name for it.
        for group in Path::new(fields.next()?.trim_start_matches('/')).ancestors() {
            let text = read(&Path::new(mount).join(group).join(file));
            limit = text.and_then(|it| it.trim().parse().ok()).map_or(limit, |it| limit.min(it));
        }
    }
    Some(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_with(cgroup: &str, files: &[(&str, &str)]) -> Option<usize> {
        let known = [("/proc/meminfo", "MemTotal:    8 kB\n"), ("/proc/self/cgroup", cgroup)];
        from_files(|path| {
            let found = known.iter().chain(files).find(|(name, _)| Path::new(name) == path);
            found.map(|(_, text)| (*text).to_owned())
        })
    }

    #[test]
    fn resident_memory_excludes_mapped_files() {
        assert_eq!(anonymous_pages("9000 700 200 50 0 800 0\n"), Some(500));
        assert_eq!(anonymous_pages("9000 700"), None);
    }

    #[test]
    fn takes_the_lowest_limit_above_the_process() {
        let v2 =
            [("/sys/fs/cgroup/a/b/memory.max", "max\n"), ("/sys/fs/cgroup/a/memory.max", "500\n")];
        assert_eq!(limit_with("0::/a/b\n", &v2), Some(500));
        assert_eq!(limit_with("0::/c\n", &v2), Some(8192));
        assert_eq!(limit_with("0::/\n", &[("/sys/fs/cgroup/memory.max", "7\n")]), Some(7));
        let v1 = [("/sys/fs/cgroup/memory/memory.limit_in_bytes", "300\n")];
        assert_eq!(limit_with("3:cpu:/x\n2:memory:/docker/1\n", &v1), Some(300));
    }
}
