"""Every component, with the resource options and kinds of arguments that cross the provider. index.cjs is its twin."""

import os

import pulumi
import pulumi_quorumkit as quorumkit

# With an unknown address, a preview needs no Docker daemon, no host and no Kubernetes cluster.
unknown: pulumi.Output[str] = pulumi.Output.unsecret(quorumkit.RandomToken("unknown").token)
team = pulumi.ComponentResource("example:index:Team", "team")
kubernetes = pulumi.ProviderResource("kubernetes", "own", {"kubeconfig": unknown})
docker = pulumi.ProviderResource("docker", "own", {"host": unknown})
system = quorumkit.System.COORDINATOR
port = int(os.environ["FIRST_PORT"])

single = quorumkit.SingleNode(
    "single",
    name="single",
    system=system,
    api={"port": port + 5},
    monitoring={"metrics_port": port + 6},
    security={"admin_token": "plain-admin-token-0123456789abcdef"},
    storage={"data_dir": pulumi.Output.secret("/tmp/all-components/secret-directory")},
    network={"send_buffer_size": "1MB"},
    opts=pulumi.ResourceOptions(parent=team, protect=True),
)
quorumkit.LocalCluster(
    "local",
    name="local",
    system=system,
    members=3,
    target={"kind": quorumkit.TargetKind.LOCAL_CLUSTER},
    api={"port": port},
    monitoring={"metrics_port": port + 1},
    p2p={"listen_addr": f"/ip4/127.0.0.1/tcp/{port + 2}"},
    consensus={"client_port": port + 3, "peer_port": port + 4},
    opts=pulumi.ResourceOptions(depends_on=[team]),
)
quorumkit.ComposeCluster(
    "compose",
    name="compose",
    system=system,
    target={"kind": quorumkit.TargetKind.COMPOSE, "compose": {"docker_host": unknown}},
    opts=pulumi.ResourceOptions(providers=[docker]),
)
quorumkit.HostCluster(
    "hosts",
    name="hosts",
    system=system,
    target={
        "kind": quorumkit.TargetKind.HOSTS,
        "hosts": {"ssh_user": "deploy", "list": [{"name": "a", "address": unknown, "roles": ["member", "load-balancer"]}]},
    },
)
quorumkit.KubernetesCluster(
    "kubernetes",
    name="orders",
    system=system,
    members=3,
    target={
        "kind": quorumkit.TargetKind.KUBERNETES,
        "kubernetes": {"kubeconfig": unknown, "labels": {"cost_center": "a", "teamName": "b"}},
    },
    overrides={"nodes": {"merge": {"metadata": {"annotations": {"owned_by": "c", "pagedTeam": "d"}}}}},
    opts=pulumi.ResourceOptions(providers=[kubernetes]),
)

pulumi.export("dataDirectory", single.data_directory)
