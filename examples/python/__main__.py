import pulumi
import pulumi_quorumkit as quorumkit

log_level: str = pulumi.Config().get("logLevel", "info")

orders = quorumkit.LocalCluster(
    "orders",
    name="orders",
    system=quorumkit.System.COORDINATOR,
    members=3,
    target={"kind": quorumkit.TargetKind.LOCAL_CLUSTER},
    monitoring={"log_level": quorumkit.MonitoringLogLevel(log_level)},
)

pulumi.export("address", orders.address)
pulumi.export("adminToken", orders.admin_token)
pulumi.export("configChecksums", orders.config_checksums)
pulumi.export("tryIt", orders.try_it)
