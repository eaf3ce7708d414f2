# The failover controller, on MariaDB's image because its hooks need the client.
# scripts/demo/failover-image.sh builds the same from the local toolchain.
ARG GO_IMAGE=golang:1.27
ARG MARIADB_IMAGE=mariadb:10.11
FROM ${GO_IMAGE} AS build
WORKDIR /src
COPY go.mod go.sum ./
COPY compose/mysql-failover/failover failover
RUN CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /failover ./failover

FROM ${MARIADB_IMAGE} AS failover
COPY --from=build /failover /failover
USER mysql
ENTRYPOINT ["/failover"]
