export { clusterFileHere, run } from "../../src/bootstrap/init.ts";
export { fileDefault } from "../../src/home/home.ts";
