/** The panels of the workloads. To add one, create its folder, list it here, and add its section to index.html. */
import { artifactsPanel } from "./artifacts/panel.js";
import { inferencePanel } from "./inference/panel.js";
import { tasksPanel } from "./tasks/panel.js";
import { vectorsPanel } from "./vectors/panel.js";

/**
 * @import { Health, Ready } from "../responses.ts"
 * @import { ApiResult, Client } from "../client.js"
 */

/**
 * @typedef {object} PanelContext
 * @property {Client} client
 * @property {Ready} ready
 * @property {Health} health
 * @property {<Body>(what: string, response: ApiResult<Body>) => Body | undefined} unwrap returns the body, or reports the error
 */

/**
 * @typedef {object} WorkloadPanel
 * @property {(context: PanelContext) => Promise<void>} refresh fetches its data if the node runs its workload
 * @property {(health: Health | undefined, poll: () => void) => void} show
 * @property {() => void} [clear] drops the data that a credential gave access to
 * @property {import("../load-panel.js").ChartDefinition} [chart] shown after the charts of the node's load
 */

/** @type {readonly WorkloadPanel[]} */
export const workloadPanels = [tasksPanel, inferencePanel, vectorsPanel, artifactsPanel];
