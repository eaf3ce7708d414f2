package withdrawal

import "syscall"

// macOS has no SIGPWR. It has no unit either, so nothing waits for this signal.
const shutdownSignal = syscall.SIGUSR2
