export {
  type Call,
  type HttpsServer as FrontDoor,
  type HttpsServerOptions as FrontDoorOptions,
  openHttpsServer as openFrontDoor,
} from "../../src/server/https-server.ts";
