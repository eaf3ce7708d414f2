package check

import (
	"context"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

type grpcRunner struct {
	endpoint
	target  string // as in the definition: host:port, or host:port/service
	service string
}

func (g *grpcRunner) options() []grpc.DialOption {
	creds := insecure.NewCredentials()
	if g.tls != nil {
		creds = credentials.NewTLS(g.tls)
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(creds), grpc.WithUserAgent("Consul Health Check"), grpc.WithDisableServiceConfig()}
	if g.dialer.Control != nil { // without it, gRPC may connect through a proxy
		options = append(options, grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return g.dialer.DialContext(ctx, "tcp", addr)
		}))
	}
	return options
}

// Run asks the gRPC health protocol over a new connection.
func (g *grpcRunner) Run(ctx context.Context) Result {
	ctx, cancel := context.WithTimeout(ctx, g.timeout)
	defer cancel()
	conn, err := grpc.NewClient("passthrough:///"+g.addr, g.options()...)
	if err != nil {
		return critical("gRPC check %s: %v", g.target, err)
	}
	defer conn.Close()
	resp, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{Service: g.service})
	if err != nil {
		return critical("gRPC check %s: %v", g.target, err).orTimeout(ctx, err)
	}
	if resp.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		return critical("gRPC check %s: status is %s", g.target, resp.GetStatus())
	}
	return passing("gRPC check %s: success", g.target)
}
