/** The panels of the workloads. To add one, create its folder, list it here, and add its sections to index.html. */
import { artifactsPanel } from "./artifacts/panel.js";
import { inferencePanel } from "./inference/panel.js";
import { tasksPanel } from "./tasks/panel.js";
import { vectorsPanel } from "./vectors/panel.js";

/**
 * @import { Health } from "../responses.ts"
 * @import { ApiResult } from "../client.js"
 */

/**
 * @typedef {object} PanelContext
 * @property {Health | undefined} health undefined if the credential may read only the workload's data
 * @property {<Body>(what: string, response: ApiResult<Body>) => Body | undefined} unwrap returns the body, or reports the error
 */

/**
 * @typedef {object} WorkloadPanel
 * @property {string} name the workload's config section, and the `data-workload` of its sections in index.html
 * @property {string} system
 * @property {(context: PanelContext) => Promise<boolean>} refresh fetches and renders its data; resolves to whether it has any
 * @property {() => void} clear drops the data that a credential gave access to
 * @property {import("../load-panel.js").ChartDefinition} [chart] shown after the charts of the node's load
 */

/** @type {readonly WorkloadPanel[]} */
export const workloadPanels = [tasksPanel, inferencePanel, vectorsPanel, artifactsPanel];
