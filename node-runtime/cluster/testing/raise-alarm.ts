/** Raises an alarm for a member, with the same call that etcd uses when its corruption check fails. */
import { EtcdClient } from "../../store/etcd/client.ts";

/** @param tls CA, key and certificate, if etcd requires them */
export async function raiseAlarm(
  engineUrl: string,
  memberId: string,
  alarm: "CORRUPT" | "NOSPACE",
  tls?: readonly [Buffer, Buffer, Buffer],
): Promise<void> {
  const certificates = tls === undefined ? {} : { tls: { ca: tls[0], key: tls[1], cert: tls[2] } };
  const url = tls === undefined ? engineUrl : engineUrl.replace(/^http:/, "https:");
  const client = new EtcdClient({ endpoints: [url], timeoutMilliseconds: 30_000, ...certificates });
  try {
    await client.activateAlarm(memberId, alarm);
  } finally {
    client.close();
  }
}
