export { AuditAnswer, EntryAnswer, HistoryAnswer } from "../../src/api/log-routes.ts";
export { Health, Leader, MemberAnswer } from "../../src/api/member-routes.ts";
export {
  BootstrapAnswer,
  BootstrapRequest,
  ClusterAnswer,
  CommandRequest,
  ScaleRequest,
} from "../../src/cluster-rules/routes.ts";
export { Written } from "../../src/kernel/route-shapes.ts";
export { NodeAnswer } from "../../src/roster/node.ts";
export { DrainRequest, NodesAnswer, ShutdownRequest } from "../../src/roster/routes.ts";
export { SettingAnswer, SettingKeysAnswer, SettingRequest, SettingWritten, SettingsAnswer } from "../../src/setting/routes.ts";
