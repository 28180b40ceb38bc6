import { defineProcedureTests } from "./suite.ts";

defineProcedureTests("grape");
