/** `node toolchain/testing/resource-list/write.ts`: regenerates the list, and drops removed resources. */
import { compare } from "./compare.ts";
import { collectAllVariants, readList, writeList } from "./files.ts";
import { componentName } from "./variants.ts";

const { list, gone } = compare(await readList(), await collectAllVariants(), componentName);
await writeList(list);
if (gone.length > 0) console.log(`${gone.length} resources are no longer in the list: see git diff`);
