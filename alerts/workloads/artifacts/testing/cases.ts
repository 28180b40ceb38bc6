import type { CasesOf } from "../../../testing/case.ts";
import type { SeriesValues } from "../../../testing/sample.ts";

export const artifactCases: CasesOf<"artifacts"> = ({ node, metrics: { artifacts } }) => {
  const labels = { instance: "orders-1" };
  const missing = (values: string): SeriesValues => ({ [node(artifacts.missingBlocks)]: values });
  const replicas = (available: string, wanted = 3): SeriesValues => ({
    [node(artifacts.replicasAvailable)]: available,
    [node(artifacts.replicasWanted)]: `${wanted}x30`,
  });
  const corrupted = (values: string): SeriesValues => ({ [node(artifacts.corrupted)]: values });
  const failedWrites = (values: string): SeriesValues => ({
    [node(artifacts.storageErrors, { operation: "write" })]: values,
  });
  const free = (percent: number): SeriesValues => ({
    [node(artifacts.diskFree)]: `${percent}x20`,
    [node(artifacts.diskSize)]: "100x20",
  });
  const rejected = (reason: string, values: string): SeriesValues => ({
    [node(artifacts.rejected, { reason })]: values,
  });
  const overdue = (metric: string, hours: number): SeriesValues => ({ [node(metric)]: `${hours * 3_600}x30` });
  return {
    "ArtifactBlocksMissing/critical": {
      fires: [{ about: "two blocks stay lost", series: missing("2x30"), at: "20m", alerts: [{ labels, value: "2" }] }],
      silent: [{ about: "the member with the copy is back in ten minutes", series: missing("2x10 0x20"), at: "20m" }],
    },
    "ArtifactReplicasDegraded/warning": {
      fires: [{ about: "a member stays down", series: replicas("2x30"), at: "20m", alerts: [{ value: "2" }] }],
      silent: [
        { about: "a rolling update takes ten minutes", series: replicas("2x10 3x20"), at: "20m" },
        { about: "the bucket is down", series: replicas("0x30", 1), at: "20m" },
      ],
    },
    "ArtifactBlocksCorrupted/warning": {
      fires: [
        { about: "one copy is corrupted", series: corrupted("0x5 1x5"), at: "10m", alerts: [{ labels, value: "1" }] },
      ],
      silent: [
        { about: "every copy is intact", series: corrupted("0x10"), at: "10m" },
        { about: "the corruption was seven hours ago", series: corrupted("0x5 1x430"), at: "430m" },
      ],
    },
    "ArtifactStorageErrors/critical": {
      fires: [
        {
          about: "the bucket stays down",
          series: failedWrites("0+120x20"),
          at: "15m",
          alerts: [{ labels: { operation: "write" }, value: "2" }],
        },
      ],
      silent: [{ about: "the bucket is down for two minutes", series: failedWrites("0x2 120 240x20"), at: "14m" }],
    },
    "ArtifactDiskSpace/warning": {
      fires: [{ about: "10% is free", series: free(10), at: "10m", alerts: [{ labels, value: "90%" }] }],
      silent: [
        { about: "25% is free", series: free(25), at: "10m" },
        { about: "the blocks are in a bucket", series: { [node(artifacts.diskSize)]: "100x20" }, at: "10m" },
      ],
    },
    "ArtifactDiskSpace/critical": {
      fires: [
        {
          about: "the first upload is rejected",
          series: rejected("disk", "_x5 1x5"),
          at: "8m",
          alerts: [{ labels, value: "1" }],
        },
      ],
      silent: [
        { about: "clients send wrong digests", series: rejected("digest", "0+1x10"), at: "8m" },
        { about: "the last rejection was 20 minutes ago", series: rejected("disk", "0x5 1x25"), at: "26m" },
      ],
    },
    "ArtifactScrubOverdue/warning": {
      fires: [
        {
          about: "the scrub is 25 hours late",
          series: overdue(artifacts.scrubOverdue, 25),
          at: "20m",
          alerts: [{ labels, value: "1d 1h 0m 0s" }],
        },
      ],
      silent: [{ about: "the scrub is 23 hours late", series: overdue(artifacts.scrubOverdue, 23), at: "20m" }],
    },
    "ArtifactGarbageCollectionOverdue/warning": {
      fires: [
        {
          about: "the collection is seven hours late",
          series: overdue(artifacts.collectionOverdue, 7),
          at: "20m",
          alerts: [{ value: "7h 0m 0s" }],
        },
      ],
      silent: [{ about: "it is five hours late", series: overdue(artifacts.collectionOverdue, 5), at: "20m" }],
    },
  };
};
