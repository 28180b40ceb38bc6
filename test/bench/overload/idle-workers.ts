/** `node FILE <port> <workers> <seconds>`: workers that poll an empty queue. Prints the rejected claims after two waits. */
import { Connection } from "../connection.ts";
import { formatRequest } from "./open-loop.ts";

const [port = 0, workers = 0, seconds = 0] = process.argv.slice(2).map(Number);
let rejected = 0;

function poll(index: number, connection = new Connection(port, () => undefined)): void {
  const body = JSON.stringify({ worker_id: `worker-${index}`, types: ["none"], wait_seconds: seconds });
  connection.send(formatRequest("POST", "/api/tasks/claim", body), {
    ended: ({ status }) => {
      if (status === 200) {
        poll(index, connection);
        return;
      }
      rejected += 1;
      connection.destroy();
      setTimeout(poll, 5_000, index);
    },
  });
}

for (let index = 0; index < workers; index += 1) setTimeout(poll, (1_000 * seconds * index) / workers, index);
setTimeout(() => process.stdout.write(String(rejected), () => process.exit()), 1_000 * (2 * seconds + 2));
