package withdrawal

import "syscall"

const shutdownSignal = syscall.SIGPWR
