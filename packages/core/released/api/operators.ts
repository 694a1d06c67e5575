export { operators } from "../adapters.ts";
export { AddOperatorRequest, CertificateAnswer, OperatorAnswer, OperatorsAnswer } from "../../src/operator/routes.ts";
