import { defineProcedureTests } from "./suite.ts";

defineProcedureTests("coordinator");
