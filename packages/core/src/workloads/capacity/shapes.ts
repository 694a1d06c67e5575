/** What a pool or a tenant has reserved, as the API shows it. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";

export const Usage = named("Usage", Schema.Struct({ cpuMillis: Count, memoryBytes: Count, diskBytes: Count, instances: Count }));
export type Usage = typeof Usage.Type;
