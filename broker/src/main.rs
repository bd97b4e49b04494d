//! `barnabas-broker`.

use std::process::ExitCode;

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Gives the allocator an arena for every two workers, beyond the two that are compiled in. It
/// reads its options before `main`, so the process has to start again.
#[cfg(all(feature = "jemalloc", target_os = "linux"))]
fn scale_arenas() {
    use std::os::unix::process::CommandExt;
    use std::{env, process::Command};

    use barnabas_runtime::machine::{WORKERS_VARIABLE, cores};

    const OPTIONS_VARIABLE: &str = "_RJEM_MALLOC_CONF";
    let workers = env::var(WORKERS_VARIABLE).ok().and_then(|it| it.parse().ok());
    let arenas = workers.unwrap_or_else(cores) / 2;
    let mut arguments = env::args_os();
    if arenas > 2
        && env::var_os(OPTIONS_VARIABLE).is_none()
        && let (Ok(program), Some(name)) =
            (rustix::param::linux_execfn().to_str(), arguments.next())
    {
        // The same path keeps the name of the process, and "." prevents a search of PATH.
        let mut command = Command::new(std::path::Path::new(".").join(program));
        command.arg0(name).args(arguments).env(OPTIONS_VARIABLE, format!("narenas:{arenas}"));
        // Returns only on failure, and two arenas also work.
        let _ = command.exec();
    }
}

fn main() -> ExitCode {
    #[cfg(all(feature = "jemalloc", target_os = "linux"))]
    scale_arenas();
    // Abort on a panic in any thread, also in builds that would unwind.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
    barnabas_broker::main()
}
