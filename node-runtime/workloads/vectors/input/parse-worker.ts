/** The thread that parses large write requests. */
import { serve } from "../../../common/worker-rpc.ts";
import { parseApi } from "./formats.ts";

serve(parseApi);
