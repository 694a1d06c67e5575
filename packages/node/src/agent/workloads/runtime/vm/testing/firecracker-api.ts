/**
 * The requests that Aether may send to Firecracker: only the operations and fields that it uses, so the fake refuses any other.
 * Names, types and ranges are those of `src/firecracker/swagger/firecracker.yaml` in https://github.com/firecracker-microvm/firecracker
 * at commit 81b38b9d (1.17.0-dev). Look a new field up there before you add it here.
 */
import type { JsonSchema, ModelSlice, OperationModel } from "@aether/cloud/internal/testing/openapi-check";

type Fields = Readonly<Record<string, JsonSchema>>;

const text: JsonSchema = { type: "string" };
const flag: JsonSchema = { type: "boolean" };
const integer: JsonSchema = { type: "integer" };

const takes = (required: Fields, optional: Fields = {}): OperationModel => ({
  parameters: [],
  body: { type: "object", required: Object.keys(required), properties: { ...required, ...optional } },
  responses: {},
});

export const firecrackerApi: ModelSlice = {
  version: "1.17",
  operations: {
    "GET /": { parameters: [], body: null, responses: {} },
    "PUT /machine-config": takes({ vcpu_count: { ...integer, minimum: 1, maximum: 32 }, mem_size_mib: integer }),
    "PUT /boot-source": takes({ kernel_image_path: text }, { initrd_path: text, boot_args: text }),
    "PUT /drives/{drive_id}": takes(
      { drive_id: text, is_root_device: flag },
      { path_on_host: text, is_read_only: flag, cache_type: { enum: ["Unsafe", "Writeback"] } },
    ),
    "PUT /network-interfaces/{iface_id}": takes({ iface_id: text, host_dev_name: text }, { guest_mac: text }),
    "PUT /balloon": takes({ amount_mib: integer, deflate_on_oom: flag }, { free_page_reporting: flag }),
    "PUT /vsock": takes({ guest_cid: { ...integer, minimum: 3 }, uds_path: text }),
    "PUT /actions": takes({ action_type: { enum: ["InstanceStart", "SendCtrlAltDel"] } }),
  },
};
