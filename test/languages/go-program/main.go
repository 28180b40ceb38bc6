// Previews a cluster with the generated SDK and prints its resources. The Automation API needs no language host.
package main

import (
	"context"
	"fmt"

	"example.com/pulumi-quorumkit/sdk/go/quorumkit"
	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optpreview"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
)

func program(ctx *pulumi.Context) error {
	orders, err := quorumkit.NewLocalCluster(ctx, "orders", &quorumkit.LocalClusterArgs{
		Name:       "orders",
		System:     quorumkit.SystemCoordinator,
		Members:    pulumi.IntRef(3),
		Target:     quorumkit.TargetArgs{Kind: quorumkit.TargetKindLocalCluster},
		Monitoring: quorumkit.MonitoringArgs{LogLevel: quorumkit.MonitoringLogLevelDebug},
	})
	if err != nil {
		return err
	}
	ctx.Export("nodeIds", orders.NodeIds)
	// With an unknown address, a preview needs no host.
	unknown, err := quorumkit.NewRandomToken(ctx, "unknown", nil)
	if err != nil {
		return err
	}
	host := quorumkit.TargetHostsListItemArgs{Name: pulumi.String("a"), Address: unknown.Token}
	_, err = quorumkit.NewHostCluster(ctx, "hosts", &quorumkit.HostClusterArgs{
		Name:   "hosts",
		System: quorumkit.SystemCoordinator,
		Target: quorumkit.TargetArgs{
			Kind:  quorumkit.TargetKindHosts,
			Hosts: quorumkit.TargetHostsArgs{List: quorumkit.TargetHostsListItemArray{host}},
		},
	})
	return err
}

func main() {
	ctx := context.Background()
	stack, err := auto.UpsertStackInlineSource(ctx, "dev", "go-program", program, auto.WorkDir("."))
	if err != nil {
		panic(err)
	}
	preview, err := stack.Preview(ctx, optpreview.Diff())
	if err != nil {
		panic(err)
	}
	fmt.Print(preview.StdOut)
}
