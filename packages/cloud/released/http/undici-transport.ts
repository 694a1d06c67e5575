export * from "../../src/http/http-transport.ts";
export {
  makeHttpTransport as makeUndiciTransport,
  type HttpTransport as UndiciTransport,
} from "../../src/http/http-transport.ts";
