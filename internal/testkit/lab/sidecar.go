//go:build hosts

package lab

import "path/filepath"

// ShareSidecar puts the two files of docs/install.md#in-a-container into the shared directory: compose.yaml, and berth-images.tar.
// The images get their names on a host, so that those of this machine stay as they are.
func (l *Lab) ShareSidecar(h *Host) {
	l.T.Helper()
	name := l.name + "-image"
	defer func() { _, _ = Run(nil, "docker", "rmi", name) }()
	Must(l.T, "scripts/packaging/image.sh", name)
	Must(l.T, "docker", "save", "-o", filepath.Join(l.Shared, "berth-images.tar"), name)
	Must(l.T, "cp", "compose/sidecar/compose.yaml", l.Shared)
	l.BuildWebapp()
	l.ShareCompose()
	h.Await("docker info")
	h.Sh(`docker load -i /shared/berth-images.tar; docker tag ` + name + ` berth; docker rmi ` + name + `
		tar -C /shared -c webapp | docker import -c 'ENTRYPOINT ["/webapp"]' -c 'CMD ["8080"]' - berth-webapp
		docker save -o /shared/berth-images.tar berth berth-webapp`)
}

// CopySidecar gives a host Compose, the images of ImportImages, and the files of Lab.ShareSidecar, in /root.
func (h *Host) CopySidecar() {
	h.Await("docker info")
	h.ImportImages()
	h.Sh(InstallCompose + "; cp /shared/compose.yaml /shared/berth-images.tar .")
}
