//! Ports for processes on loopback.

use std::net::TcpListener;
use std::sync::atomic::{AtomicU16, Ordering};

use crate::ensure;
use crate::error::Result;

/// Below the kernel's ephemeral range, so that an outgoing connection can neither take a restarting
/// process's port nor connect to itself. Concurrent scenarios use ports from 30,000 up as
/// NodePorts.
const RANGE: std::ops::Range<u16> = 12_000..30_000;

/// Ports that were free a moment ago.
///
/// # Errors
///
/// Fails if the range is exhausted.
pub fn free<const N: usize>() -> Result<[u16; N]> {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let length = RANGE.end - RANGE.start;
    // Spread out the starting points of concurrent processes, even with adjacent PIDs.
    let begin = std::process::id().wrapping_mul(11_129) % u32::from(length);
    let begin = u16::try_from(begin).unwrap_or(0);
    let mut ports = [0; N];
    // Keep the listeners open so that the ports are distinct.
    let mut listeners = Vec::new();
    for port in &mut ports {
        for _ in 0..length {
            let step = NEXT.fetch_add(1, Ordering::Relaxed) % length;
            let candidate = RANGE.start + (begin + step) % length;
            if let Ok(listener) = TcpListener::bind(("127.0.0.1", candidate)) {
                listeners.push(listener);
                *port = candidate;
                break;
            }
        }
        ensure!(*port != 0, "no free port from {} to {}", RANGE.start, RANGE.end);
    }
    Ok(ports)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_ports_differ() -> Result<()> {
        let [one, two] = free()?;
        let [three] = free()?;
        assert!(one != two && two != three && one != three);
        Ok(())
    }
}
