import { defineProcedureTests } from "./suite.ts";

defineProcedureTests("maif");
