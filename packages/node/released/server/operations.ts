export { readAll, readAudit, readCluster, readHistory, readOne, showRow } from "../operations.ts";
export {
  type Asked,
  type Consistency,
  type OperationDeps,
  type Written,
  readPoint,
  submitCommand,
} from "../../src/gateway/operations.ts";
