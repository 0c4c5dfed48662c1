//! Reads the memory limit of this process's cgroup, and the machine's memory, on Linux.
//!
//! Each function takes the root of the file system, so that tests can use a fixture directory.

use std::{
    fs,
    path::{Component, Path, PathBuf},
};

/// Physical memory in bytes. Inside a container, this is the host's.
pub(super) fn physical_memory(root: &Path) -> Option<u64> {
    let text = fs::read_to_string(root.join("proc/meminfo")).ok()?;
    let total = text
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kibibytes: u64 = total.split_whitespace().next()?.parse().ok()?;
    kibibytes.checked_mul(1024)
}

/// The lowest limit of this process's cgroup and its ancestors, in bytes. Without a limit, cgroup
/// v1 reports a number far above physical memory.
pub(super) fn cgroup_limit(root: &Path) -> Option<u64> {
    let memberships = fs::read_to_string(root.join("proc/self/cgroup")).ok()?;
    let mounts = fs::read_to_string(root.join("proc/self/mountinfo")).ok()?;
    let limits = mounts.lines().filter_map(Mount::parse).filter_map(|mount| {
        let top = root.join(mount.point.trim_start_matches('/'));
        let own = top.join(mount.relative_path(&memberships)?);
        let directories = own.ancestors().take_while(|path| path.starts_with(&top));
        directories.filter_map(|path| mount.limit_in(path)).min()
    });
    limits.min()
}

/// A mounted cgroup hierarchy that can have the memory controller.
struct Mount<'a> {
    is_v1: bool,
    /// The cgroup that appears at the mount point.
    root: &'a str,
    point: &'a str,
}

impl<'a> Mount<'a> {
    /// Parses `ID PARENT DEVICE ROOT POINT OPTIONS… - TYPE SOURCE SUPER_OPTIONS`.
    fn parse(line: &'a str) -> Option<Self> {
        let (place, file_system) = line.split_once(" - ")?;
        let (mut place, mut file_system) = (place.split(' '), file_system.split(' '));
        let is_v1 = match (file_system.next()?, file_system.nth(1)?) {
            ("cgroup", options) if has_memory(options) => true,
            ("cgroup2", _) => false,
            _ => return None,
        };
        let (root, point) = (place.nth(3)?, place.next()?);
        Some(Self { is_v1, root, point })
    }

    /// This process's cgroup below the mount point, given the lines `ID:CONTROLLERS:PATH`. In a
    /// container, the mount point is usually that cgroup itself, whatever `PATH` says.
    fn relative_path(&self, memberships: &str) -> Option<PathBuf> {
        let path = memberships.lines().find_map(|line| {
            let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
            let is_v2 = controllers.is_empty();
            ((self.is_v1 && has_memory(controllers)) || (!self.is_v1 && is_v2)).then_some(path)
        })?;
        let relative = Path::new(path).strip_prefix(self.root).ok();
        let relative = relative.filter(|path| path.components().all(|c| c != Component::ParentDir));
        Some(relative.map(Path::to_owned).unwrap_or_default())
    }

    fn limit_in(&self, directory: &Path) -> Option<u64> {
        let read = |name| fs::read_to_string(directory.join(name)).ok();
        if !self.is_v1 {
            // Without a limit, the file contains `max`.
            return read("memory.max")?.trim().parse().ok();
        }
        // The hierarchical limit includes ancestors that are not visible in a container.
        let stat = read("memory.stat").unwrap_or_default();
        let mut lines = stat.lines();
        let inherited = lines.find_map(|line| line.strip_prefix("hierarchical_memory_limit "));
        let own = read("memory.limit_in_bytes");
        let limits = [own.as_deref(), inherited].into_iter().flatten();
        limits.filter_map(|text| text.trim().parse().ok()).min()
    }
}

fn has_memory(controllers: &str) -> bool {
    controllers.split(',').any(|name| name == "memory")
}

#[cfg(test)]
mod tests {
    use super::*;

    const V2_MOUNT: &str = "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n";

    /// The limit, given `/proc/self/cgroup`, the mounts, and files below `/sys/fs/cgroup`.
    fn limit(cgroup: &str, mounts: &str, files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().expect("a directory");
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().expect("a parent")).expect("created");
            fs::write(path, text).expect("written");
        };
        write("proc/self/cgroup", cgroup);
        write("proc/self/mountinfo", mounts);
        for (path, text) in files {
            write(&format!("sys/fs/cgroup/{path}"), text);
        }
        cgroup_limit(root.path())
    }

    fn v1_mounts(root: &str) -> String {
        format!(
            "37 36 0:33 {root} /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct\n\
             40 36 0:36 {root} /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory\n\
             46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
        )
    }

    #[test]
    fn a_v1_container_has_its_limit_at_the_mount_point() {
        let cgroup = "5:cpu,cpuacct:/other\n4:memory:/kubepods/pod1/c1\n0::/\n";
        let mounts = v1_mounts("/kubepods/pod1/c1");
        let own = ("memory/memory.limit_in_bytes", "1073741824\n");
        assert_eq!(limit(cgroup, &mounts, &[own]), Some(1 << 30));
        let pod = ("memory/memory.stat", "hierarchical_memory_limit 4096\n");
        assert_eq!(limit(cgroup, &mounts, &[own, pod]), Some(4_096));
    }

    #[test]
    fn a_v1_service_on_a_host_has_its_limit_below_the_mount_point() {
        let files = [
            ("memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("memory/system/tagma/memory.limit_in_bytes", "8192\n"),
            ("memory/system/other/memory.limit_in_bytes", "1024\n"),
        ];
        let found = limit("4:memory:/system/tagma\n", &v1_mounts("/"), &files);
        assert_eq!(found, Some(8_192));
    }

    #[test]
    fn a_v2_container_has_a_limit_or_max() {
        for cgroup in ["0::/\n", "0::/../outside\n", "0::/not/mounted\n"] {
            let found = limit(cgroup, V2_MOUNT, &[("memory.max", "1073741824\n")]);
            assert_eq!(found, Some(1 << 30), "{cgroup}");
        }
        assert_eq!(limit("0::/\n", V2_MOUNT, &[("memory.max", "max\n")]), None);
    }

    #[test]
    fn a_v2_service_is_limited_by_its_lowest_ancestor() {
        let files = [
            ("a/memory.max", "4096\n"),
            ("a/b/memory.max", "max\n"),
            ("a/b/c/memory.max", "8192\n"),
        ];
        assert_eq!(limit("0::/a/b/c\n", V2_MOUNT, &files), Some(4_096));
    }

    #[test]
    fn physical_memory_is_read_and_other_systems_report_nothing() {
        let root = tempfile::tempdir().expect("a directory");
        let root = root.path();
        assert_eq!((physical_memory(root), cgroup_limit(root)), (None, None));
        fs::create_dir(root.join("proc")).expect("created");
        let text = "MemTotal:        2048 kB\nMemFree:          100 kB\n";
        fs::write(root.join("proc/meminfo"), text).expect("written");
        assert_eq!(physical_memory(root), Some(2 << 20));
    }
}
