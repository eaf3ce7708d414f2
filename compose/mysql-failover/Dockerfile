# The images of this stack: `docker compose build` makes them where a golang image can be had,
# scripts/goimage.sh from the local toolchain.
ARG GO_IMAGE=golang:1.26
FROM ${GO_IMAGE} AS build
WORKDIR /src
COPY go.mod go.sum ./
COPY test/mysqlstub test/mysqlstub
COPY compose/mysql-failover/failover compose/mysql-failover/failover
RUN mkdir /out && CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o /out ./test/mysqlstub ./compose/mysql-failover/failover

FROM scratch AS mysqlstub
COPY --from=build /out/mysqlstub /
ENTRYPOINT ["/mysqlstub"]

FROM scratch AS failover
COPY --from=build /out /
ENTRYPOINT ["/failover"]
