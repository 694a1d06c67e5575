/** Shapes and types that 0.1.0 exported and the providers no longer use. */
import * as Schema from "effect/Schema";
import type { MachineSpec } from "@aether/cloud/internal/contract/provider";

const Named = Schema.Struct({ name: Schema.String });

export const ProjectShape = Named;
export const NamedList = {
  locations: Schema.Struct({ locations: Schema.Array(Named) }),
  server_types: Schema.Struct({
    server_types: Schema.Array(
      Schema.Struct({
        name: Schema.String,
        architecture: Schema.optional(Schema.String),
        prices: Schema.Array(Schema.Struct({ location: Schema.String, price_hourly: Schema.Struct({ net: Schema.String }) })),
      }),
    ),
  }),
  images: Schema.Struct({ images: Schema.Array(Schema.Struct({ name: Schema.NullOr(Schema.String) })) }),
};

export type WantedMachine = Pick<MachineSpec, "size" | "image"> & Partial<MachineSpec>;

export interface Ec2Subnet {
  readonly id: string;
  readonly zone: string;
  readonly freeAddresses: number;
}
