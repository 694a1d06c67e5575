export * from "../../src/cluster/scale.ts";
export type { NodeProvisioner as NodeMaker, Scaling } from "../../src/provision/scaling.ts";
