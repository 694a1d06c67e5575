/** The routes of settings. */
import * as Schema from "effect/Schema";
import { reject } from "../../kernel/command.ts";
import { Json, text } from "../../kernel/fields.ts";
import { PublicJson } from "../../kernel/private-fields.ts";
import { consistency, Count, listQuery, named, nextPage, paging, Written } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import { RemoveSetting, SetSetting } from "./commands.ts";
import type { World } from "../../kernel/world.ts";
import { numberFault } from "./number-fault.ts";
import { settings } from "./state.ts";

export const SettingAnswer = named(
  "Setting",
  Schema.Struct({
    key: Schema.String,
    value: PublicJson,
    description: Schema.String,
    version: Count,
    index: Count,
    at: Count,
  }),
);
export const SettingsAnswer = named(
  "Settings",
  Schema.Struct({ index: Count, settings: Schema.Array(SettingAnswer), ...nextPage }),
);
export const SettingKeysAnswer = named(
  "SettingKeys",
  Schema.Struct({ index: Count, keys: Schema.Array(Schema.String), ...nextPage }),
);
export const SettingRequest = named("SettingRequest", Schema.Struct({ value: Json, description: Schema.optionalKey(text(512)) }));
export const SettingWritten = named(
  "SettingWritten",
  Schema.Struct({ key: Schema.String, value: Schema.Unknown, ...Written.fields }),
);

const params = { key: Schema.String };

export const settingRoutes = routeGroup("settings", "Versioned values.", {
  list: route({
    method: "GET",
    path: "/v1/settings",
    roles: readers,
    summary: "All settings",
    description: paging,
    query: listQuery,
    success: SettingsAnswer,
    list: { name: "settings", tables: [settings], show: showSetting },
  }),
  keys: route({
    method: "GET",
    path: "/v1/setting-keys",
    roles: readers,
    summary: "The keys of all settings",
    description: paging,
    query: listQuery,
    success: SettingKeysAnswer,
    list: { name: "keys", tables: [settings], show: (_rows, key) => key },
  }),
  get: route({
    method: "GET",
    path: "/v1/settings/{key...}",
    roles: readers,
    summary: "One setting",
    description: "Slashes in the key may stand as they are.",
    params,
    query: consistency,
    success: SettingAnswer,
    etag: true,
    read: (world, { params: { key } }) =>
      showSetting(world, key) ??
      reject("not_found", `there is no setting ${key}`, "GET /v1/settings shows what there is (aether setting list)"),
  }),
  put: route({
    method: "PUT",
    path: "/v1/settings/{key...}",
    roles: ["operator"],
    summary: "Set a setting",
    description: "`If-Match` makes it conditional, `Idempotency-Key` repeatable.",
    params,
    payload: SettingRequest,
    success: SettingWritten,
    etag: true,
    command: (_world, request) => numberFault(request.text) ?? SetSetting.unparsed(request.params.key, request.payload),
    answer: (written, { params: { key }, payload: { value } }) => ({ key, value, ...written }),
  }),
  remove: route({
    method: "DELETE",
    path: "/v1/settings/{key...}",
    roles: ["operator"],
    summary: "Remove a setting",
    params,
    success: Written,
    command: (_world, { params: { key } }) => RemoveSetting.unparsed(key, {}),
  }),
});

function showSetting(world: Pick<World, "get">, key: string): typeof SettingAnswer.Type | undefined {
  const stored = world.get(settings, key);
  return stored && { key, ...stored.row, version: stored.version, index: stored.index, at: stored.at };
}
