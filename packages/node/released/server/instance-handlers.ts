export { instancesGroup } from "../api-layers.ts";
