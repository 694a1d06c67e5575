export { provisionerFor as makerFor } from "../../src/bootstrap/provisioner-for.ts";
export type { Provisioner as Maker } from "../../src/provision/provisioner.ts";
