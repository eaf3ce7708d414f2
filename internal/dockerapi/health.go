package dockerapi

// HealthTimeout starts the engine's output for a HEALTHCHECK that did not end in time.
const HealthTimeout = "Health check exceeded timeout"
