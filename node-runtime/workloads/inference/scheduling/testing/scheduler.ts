/** A scheduler over backends that the test defines. */
import type { TestContext } from "node:test";
import { Metrics } from "../../../../metrics/metrics.ts";
import { catalogOf } from "../../fleet/catalog.ts";
import type { LiveBackend } from "../../fleet/live-backend.ts";
import { liveBackend, testSettings, type TestClock } from "../../fleet/testing/fixtures.ts";
import type { AnnouncedBackend, PlacementRequest } from "../../types.ts";
import { RequestScheduler, type StoppableScheduler } from "../scheduler.ts";

export interface SchedulerBench {
  scheduler: StoppableScheduler;
  metrics: Metrics;
  clock: TestClock;
  backends: LiveBackend[];
  /** Notifies the scheduler, as the fleet does after each change. */
  changed: () => void;
}

export function makeScheduler(
  test: TestContext | undefined,
  announced: readonly (Partial<AnnouncedBackend> & { id: string })[],
  inference: Record<string, unknown> = {},
): SchedulerBench {
  const settings = testSettings(inference);
  const clock: TestClock = { time: 1_700_000_000_000 };
  const now = () => clock.time;
  const changes = new Set<() => void>();
  const rooms = new Set<(backend: LiveBackend) => void>();
  const changed = () => {
    for (const listener of changes) listener();
  };
  const events = {
    room: (backend: LiveBackend) => {
      for (const listener of rooms) listener(backend);
    },
    breakerChanged: changed,
  };
  const backends = announced.map(({ id, ...differs }) =>
    liveBackend(id, { differs, settings: () => settings, now, events }),
  );
  const metrics = new Metrics("ollama_");
  const catalog = catalogOf(backends);
  const fleet = {
    holders: (model: string) => backends.filter((backend) => backend.copyOf(model) !== undefined),
    served: (model: string) => catalog.get(model)?.served,
    models: () => [...new Set(backends.flatMap(({ models }) => models.map(({ name }) => name)))].sort(),
    onChange: (listener: () => void) => {
      changes.add(listener);
      return () => changes.delete(listener);
    },
    onRoom: (listener: (backend: LiveBackend) => void) => {
      rooms.add(listener);
      return () => rooms.delete(listener);
    },
  };
  const scheduler = new RequestScheduler({ fleet, settings: () => settings, metrics, now });
  test?.after(() => {
    scheduler.stop();
  });
  return { scheduler, metrics, clock, backends, changed };
}

let requests = 0;

export function request(differs: Partial<PlacementRequest> = {}): PlacementRequest {
  requests += 1;
  return {
    requestId: `request-${requests}`,
    model: "llama3:latest",
    loadOptions: "",
    oneBuild: false,
    priority: "normal",
    prefix: undefined,
    exclude: new Set(),
    waited: 0,
    signal: new AbortController().signal,
    ...differs,
  };
}
