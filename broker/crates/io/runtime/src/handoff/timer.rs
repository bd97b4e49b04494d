//! A one-shot timer that can be postponed without waking the thread that waits for it.

pub(super) use self::platform::Timer;

#[cfg(target_os = "linux")]
mod platform {
    use std::io;
    use std::os::fd::OwnedFd;
    use std::time::Duration;

    use rustix::time::{
        Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
        timerfd_settime,
    };

    pub(crate) struct Timer(OwnedFd);

    impl Timer {
        pub(crate) fn new() -> io::Result<Self> {
            Ok(Self(timerfd_create(TimerfdClockId::Monotonic, TimerfdFlags::CLOEXEC)?))
        }

        /// Replaces the deadline. A delay of zero disarms the timer.
        pub(crate) fn set(&self, delay: Duration) {
            let it_value = Timespec::try_from(delay).unwrap_or_default();
            let once = Itimerspec { it_interval: Timespec::default(), it_value };
            // Fails only for invalid arguments.
            let _ = timerfd_settime(&self.0, TimerfdTimerFlags::empty(), &once);
        }

        /// Blocks until the timer expires or a signal arrives.
        pub(crate) fn wait(&self) {
            let _ = rustix::io::read(&self.0, &mut [0_u8; 8]);
        }
    }
}

/// Without `timerfd` there is no standby, and every handoff is immediate.
#[cfg(not(target_os = "linux"))]
mod platform {
    use std::io;
    use std::time::Duration;

    pub(crate) enum Timer {}

    impl Timer {
        pub(crate) fn new() -> io::Result<Self> {
            Err(io::ErrorKind::Unsupported.into())
        }

        pub(crate) fn set(&self, _: Duration) {
            match *self {}
        }

        pub(crate) fn wait(&self) {
            match *self {}
        }
    }
}
