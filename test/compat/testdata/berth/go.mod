// The test kit of berth without the requirements of its go.mod, which would raise the
// versions that Traefik and Prometheus are pinned to. internal/testkit is a symbolic link.
module berth

go 1.27.0
