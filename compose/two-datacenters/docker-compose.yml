# The demo is compose.yaml at the root of the repository. This directory has its agents' settings.
include: [../../compose.yaml]
