/** A scheduler over backends that the test defines. */
import type { TestContext } from "node:test";
import { Metrics } from "../../../../metrics/metrics.ts";
import { buildCatalog } from "../../fleet/catalog.ts";
import type { LiveBackend } from "../../fleet/live-backend.ts";
import { liveBackend, testSettings, type TestClock } from "../../fleet/testing/fixtures.ts";
import type { AnnouncedBackend, Fleet, PlacementRequest } from "../../types.ts";
import { RequestScheduler } from "../scheduler.ts";

export interface SchedulerFixture {
  scheduler: RequestScheduler;
  fleet: Pick<Fleet, "models" | "holders">;
  metrics: Metrics;
  clock: TestClock;
  backends: LiveBackend[];
  /** Notifies the scheduler, as the fleet does after each change. */
  changed: () => void;
}

export function createScheduler(
  test: TestContext | undefined,
  announced: readonly (Partial<AnnouncedBackend> & { id: string })[],
  inference: Record<string, unknown> = {},
): SchedulerFixture {
  const settings = testSettings(inference);
  const clock: TestClock = { time: 1_700_000_000_000 };
  const now = () => clock.time;
  const changeListeners = new Set<() => void>();
  const slotListeners = new Set<(backend: LiveBackend) => void>();
  const changed = () => {
    for (const listener of changeListeners) listener();
  };
  const events = {
    slotFreed: (backend: LiveBackend) => {
      for (const listener of slotListeners) listener(backend);
    },
    breakerChanged: changed,
  };
  const backends = announced.map(({ id, ...overrides }) =>
    liveBackend(id, { overrides, settings: () => settings, now, events }),
  );
  const metrics = new Metrics("ollama_");
  const catalog = buildCatalog(backends);
  const fleet = {
    holders: (model: string) => backends.filter((backend) => backend.findCopy(model) !== undefined),
    served: (model: string) => catalog.get(model)?.served,
    models: () => [...new Set(backends.flatMap(({ models }) => models.map(({ name }) => name)))].sort(),
    onChange: (listener: () => void) => {
      changeListeners.add(listener);
      return () => changeListeners.delete(listener);
    },
    onSlotFreed: (listener: (backend: LiveBackend) => void) => {
      slotListeners.add(listener);
      return () => slotListeners.delete(listener);
    },
  };
  const scheduler = new RequestScheduler({ fleet, settings: () => settings, metrics, now });
  test?.after(() => {
    scheduler.stop();
  });
  return { scheduler, fleet, metrics, clock, backends, changed };
}

let requests = 0;

export function request(overrides: Partial<PlacementRequest> = {}): PlacementRequest {
  requests += 1;
  return {
    requestId: `request-${requests}`,
    model: "llama3:latest",
    loadOptions: "",
    oneBuild: false,
    ollamaOnly: false,
    priority: "normal",
    prefix: undefined,
    exclude: new Set(),
    waited: 0,
    signal: new AbortController().signal,
    ...overrides,
  };
}
