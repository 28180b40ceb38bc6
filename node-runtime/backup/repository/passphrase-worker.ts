/** Worker thread for passphrase and key pair operations. Passphrase operations are CPU-intensive by design. */
import { Decrypter, Encrypter } from "age-encryption";
import { serve } from "../../common/worker-rpc.ts";

export type KeyTask =
  | { kind: "encrypt"; to: { passphrase: string } | { recipient: string }; bytes: Uint8Array }
  | { kind: "decrypt"; by: { passphrase: string } | { identities: readonly string[] }; bytes: Uint8Array };

/** 2^16 takes 64 MiB and about 0.2 s. The age default, 2^18, takes 256 MiB, which small nodes cannot spare. */
const workFactor = 16;

async function run(task: KeyTask): Promise<Uint8Array> {
  if (task.kind === "encrypt") {
    const encrypter = new Encrypter();
    if ("recipient" in task.to) {
      encrypter.addRecipient(task.to.recipient);
    } else {
      encrypter.setPassphrase(task.to.passphrase);
      encrypter.setScryptWorkFactor(workFactor);
    }
    return encrypter.encrypt(task.bytes);
  }
  const decrypter = new Decrypter();
  if ("identities" in task.by) for (const identity of task.by.identities) decrypter.addIdentity(identity);
  else decrypter.addPassphrase(task.by.passphrase);
  return decrypter.decrypt(task.bytes);
}

const api = { run };
export type KeyApi = typeof api;

serve(api);
