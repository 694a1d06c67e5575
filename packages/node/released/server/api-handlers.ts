export { apiLayers } from "../api-layers.ts";
