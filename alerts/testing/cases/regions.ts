import type { CasesOf, RuleCases } from "../case.ts";

export const regionCases: CasesOf<"regions"> = ({ node, metrics: { node: metrics } }) => {
  const second = (metric: string) => node(metric, { instance: "orders-2" });
  const alive = node(metrics.regionPrimaryAlive);
  const witnessed = node(metrics.regionWitnessed);
  const witness = "https://witness.eu.example.com";
  const witnessUp = (labels = {}) => node(metrics.regionWitnessUp, { witness, ...labels });
  const alone = node(metrics.regionPrimaryAlone);
  const primaries = node(metrics.regionPrimaries);
  const lagSeries = (values: string, rpo = 300) => ({
    [node(metrics.regionLag)]: values,
    [node(metrics.regionLagThreshold)]: "30x10",
    [node(metrics.regionRpoTarget)]: `${rpo}x10`,
  });
  const ready = { [node(metrics.nodeStatus, { node_id: "orders-1" })]: "1x10" };
  const noCopy = Array<string>(11).fill("Inf").join(" ");
  const drill = (measured: string, target: string): RuleCases => {
    const series = (seconds: number) => ({ [node(measured)]: `${seconds}x10`, [node(target)]: "60x10" });
    return {
      fires: [{ about: "over the target", series: series(61), at: "6m", alerts: [{ value: "1m 1s" }] }],
      silent: [
        { about: "at the target", series: series(60), at: "6m" },
        { about: "no drill yet", series: { [node(target)]: "60x10" }, at: "6m" },
      ],
    };
  };
  return {
    "RegionNoPrimary/critical": {
      fires: [{ about: "nobody renews", series: { [alive]: "1 0x5", [witnessed]: "1x6" }, at: "3m", alerts: [{}] }],
      silent: [
        { about: "a failover", series: { [alive]: "1 1 1 0 1", [witnessed]: "1x6" }, at: "3m" },
        { about: "the witnesses are silent", series: { [alive]: "1 0x5", [witnessed]: "1 0x5" }, at: "3m" },
        {
          about: "another node sees the primary",
          series: { [alive]: "0x6", [second(metrics.regionPrimaryAlive)]: "1x6", [witnessed]: "1x6" },
          at: "3m",
        },
      ],
    },
    "RegionFailoverNotArmed/warning": {
      fires: [{ about: "the first region serves alone", series: { [alone]: "1x7" }, at: "6m", alerts: [{}] }],
      silent: [{ about: "the other regions have joined", series: { [alone]: "1x4 0x3" }, at: "6m" }],
    },
    "RegionWitnessesUnreachable/critical": {
      fires: [{ about: "no node reaches them", series: { [witnessed]: "1 0x5" }, at: "3m", alerts: [{}] }],
      silent: [
        { about: "one node does", series: { [witnessed]: "0x6", [second(metrics.regionWitnessed)]: "1x6" }, at: "3m" },
        { about: "the first region serves alone", series: { [witnessed]: "0x6", [alone]: "1x6" }, at: "3m" },
        { about: "they elect a leader", series: { [witnessed]: "1 1 1 0 1" }, at: "3m" },
      ],
    },
    "RegionWitnessDown/warning": {
      fires: [
        {
          about: "one of the witnesses is down",
          series: {
            [witnessUp()]: "1 0x9",
            [witnessUp({ witness: "https://witness.west.example.com" })]: "1x10",
            [witnessed]: "1x10",
          },
          at: "7m",
          alerts: [{ labels: { witness } }],
        },
      ],
      silent: [
        { about: "it restarts", series: { [witnessUp()]: "1 1 1 1 0 0 0 0 1", [witnessed]: "1x10" }, at: "7m" },
        {
          about: "another node reaches it",
          series: { [witnessUp()]: "0x10", [witnessUp({ instance: "orders-2" })]: "1x10", [witnessed]: "1x10" },
          at: "7m",
        },
        { about: "the witnesses have no quorum", series: { [witnessUp()]: "0x10", [witnessed]: "0x10" }, at: "7m" },
      ],
    },
    "RegionMultiplePrimaries/critical": {
      fires: [
        {
          about: "one node sees two primaries",
          series: { [primaries]: "1 2x5", [second(metrics.regionPrimaries)]: "1x6" },
          at: "3m",
          alerts: [{ value: "2" }],
        },
      ],
      silent: [
        { about: "a switchover", series: { [primaries]: "1 1 1 2 1" }, at: "3m" },
        {
          about: "every node sees the same primary",
          series: { [primaries]: "1x6", [second(metrics.regionPrimaries)]: "1x6" },
          at: "3m",
        },
      ],
    },
    "RegionLagging/warning": {
      fires: [{ about: "over the threshold", series: lagSeries("1 31x5"), at: "3m", alerts: [{ value: "31s" }] }],
      silent: [
        { about: "at the threshold", series: lagSeries("30x6"), at: "3m" },
        { about: "no copy is another alert", series: lagSeries(noCopy), at: "3m" },
        { about: "one node is behind", series: { ...lagSeries("90x6"), [second(metrics.regionLag)]: "1x6" }, at: "3m" },
      ],
    },
    "RegionLagging/critical": {
      fires: [{ about: "over the RPO", series: lagSeries("1 301x5"), at: "3m", alerts: [{ value: "5m 1s" }] }],
      silent: [
        { about: "at the RPO", series: lagSeries("300x6"), at: "3m" },
        { about: "the usual lag where nothing may be lost", series: lagSeries("1x6", 0), at: "3m" },
      ],
    },
    "RegionLagUnknown/critical": {
      fires: [
        { about: "no whole copy", series: { ...ready, ...lagSeries(noCopy) }, at: "6m", alerts: [{}] },
        { about: "ready nodes say nothing of it", series: ready, at: "6m", alerts: [{}] },
      ],
      silent: [
        { about: "the first copy takes minutes", series: { ...ready, ...lagSeries("Inf Inf Inf 1x7") }, at: "6m" },
        { about: "the primary", series: { ...ready, ...lagSeries("0x10") }, at: "6m" },
      ],
    },
    "RegionWritesSetAside/warning": {
      fires: [
        { about: "seven", series: { [node(metrics.regionSetAside)]: "0 7x5" }, at: "3m", alerts: [{ value: "7" }] },
      ],
      silent: [{ about: "they were cleared", series: { [node(metrics.regionSetAside)]: "7 7 7 0 0" }, at: "3m" }],
    },
    "RegionDrillFailed/critical": {
      fires: [
        { about: "it failed", series: { [node(metrics.regionDrillSucceeded)]: "1 0x9" }, at: "7m", alerts: [{}] },
      ],
      silent: [{ about: "the next one worked", series: { [node(metrics.regionDrillSucceeded)]: "0x5 1x4" }, at: "7m" }],
    },
    "RegionDrillOverTarget/warning/point": drill(metrics.regionDrillRecoveryPoint, metrics.regionRpoTarget),
    "RegionDrillOverTarget/warning/time": drill(metrics.regionDrillRecoveryTime, metrics.regionRtoTarget),
  };
};
