import { defineProcedureTests } from "./suite.ts";

defineProcedureTests("ollamamax");
