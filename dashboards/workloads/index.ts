/** The registry of the workloads that have dashboards. */
import type { WorkloadName } from "@quorumkit/schema/internal/workloads.ts";
import type { Board, BoardContext } from "../definition.ts";
import { inferenceBoard } from "./inference/board.ts";
import { tasksBoard } from "./tasks/board.ts";

export const workloadBoards: Readonly<Partial<Record<WorkloadName, readonly ((context: BoardContext) => Board)[]>>> = {
  inference: [inferenceBoard],
  tasks: [tasksBoard],
};
