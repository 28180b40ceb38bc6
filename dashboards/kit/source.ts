/** The data source of all panels. */
import type { DataSourceRef } from "@grafana/grafana-foundation-sdk/dashboard";

/** Uid of the data source that quorumkit provisions. Users can select another in the dashboard variable. */
export const datasourceUid = "quorumkit-prometheus";

/** The data source selected in the dashboard variable. */
export const source: DataSourceRef = { type: "prometheus", uid: "${datasource}" };
