export { serveRoutes as openFace } from "../../src/daemon/listen.ts";
