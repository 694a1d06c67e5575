/**
 * The part of Hetzner's Cloud API that Aether calls. Names, types and values follow its reference (https://docs.hetzner.cloud, as of 2023), and
 * for later changes its changelog and its Go client.
 * Fields that neither Aether nor the fake uses may be missing: look a new one up there before you add it.
 */
import type { JsonSchema, ModelSlice, OperationModel } from "../openapi-check.ts";

type Fields = Readonly<Record<string, JsonSchema>>;

const text: JsonSchema = { type: "string" };
const flag: JsonSchema = { type: "boolean" };
const integer: JsonSchema = { type: "integer" };
const number: JsonSchema = { type: "number" };
const oneOf = (words: string): JsonSchema => ({ ...text, enum: words.split(" ") });
const listOf = (items: JsonSchema): JsonSchema => ({ type: "array", items });
const orNull = (schema: JsonSchema): JsonSchema => ({ ...schema, nullable: true });
const all = (schema: JsonSchema, names: string): Fields => Object.fromEntries(names.split(" ").map((name) => [name, schema]));
const object = (required: Fields, optional: Fields = {}): JsonSchema => ({
  type: "object",
  properties: { ...required, ...optional },
  ...(Object.keys(required).length > 0 && { required: Object.keys(required) }),
});

const id = integer;
const labels: JsonSchema = { type: "object", additionalProperties: text };
const resource = { id, name: text, created: text, labels };
const references = listOf(object({ id, type: text }));
const protection = object({ delete: flag });
const architecture = oneOf("x86 arm");
const deprecation = orNull(object(all(text, "announced unavailable_after")));
const prices = listOf(object({ location: text, ...all(object(all(text, "gross net")), "price_hourly price_monthly") }));
const location = object({ ...all(number, "id latitude longitude"), ...all(text, "name description city country network_zone") });
const actionStatus = oneOf("running success error");
const action = object({
  id,
  status: actionStatus,
  progress: number,
  resources: references,
  ...all(text, "command started"),
  finished: orNull(text),
  error: orNull(object(all(text, "code message"))),
});

const imageKinds = "system snapshot backup app";
const image = object(
  {
    ...resource,
    ...all(orNull(text), "name os_version deleted"),
    deprecation,
    description: text,
    protection,
    type: oneOf(`${imageKinds} temporary`),
    status: oneOf("available creating unavailable"),
    os_flavor: oneOf("ubuntu centos debian fedora unknown"),
    disk_size: number,
    image_size: orNull(number),
    bound_to: orNull(id),
    created_from: orNull(object({ id, name: text })),
  },
  { architecture, rapid_deploy: flag },
);
const serverType = object(
  {
    id,
    ...all(text, "name description"),
    ...all(number, "cores memory disk"),
    architecture,
    prices,
    cpu_type: oneOf("shared dedicated"),
    storage_type: oneOf("local network"),
    locations: listOf(object({ id, name: text, ...all(flag, "available recommended"), deprecation })),
  },
  { category: text, deprecation },
);
const placementGroup = object({ ...resource, type: oneOf("spread"), servers: listOf(id) });
const serverStatus = oneOf("initializing starting running stopping off deleting rebuilding migrating unknown");
const publicAddress = (names: JsonSchema): JsonSchema => orNull(object({ ip: text, blocked: flag, dns_ptr: names }, { id }));
const server = object(
  {
    ...resource,
    status: serverStatus,
    server_type: serverType,
    location,
    image: orNull(image),
    iso: orNull({ type: "object" }),
    ...all(flag, "locked rescue_enabled"),
    ...all(orNull(number), "included_traffic ingoing_traffic outgoing_traffic"),
    primary_disk_size: number,
    backup_window: orNull(text),
    protection: object(all(flag, "delete rebuild")),
    private_net: listOf(object({}, { network: id, ...all(text, "ip mac_address"), alias_ips: listOf(text) })),
    public_net: object(
      {
        ipv4: publicAddress(text),
        ipv6: publicAddress(orNull(listOf(object(all(text, "ip dns_ptr"))))),
        floating_ips: listOf(id),
      },
      { firewalls: listOf(object({}, { id, status: oneOf("applied pending") })) },
    ),
  },
  { placement_group: orNull(placementGroup), ...all(listOf(id), "load_balancers volumes") },
);
const serverOrder = object(all(text, "name image server_type"), {
  ...all(text, "location user_data"),
  labels,
  start_after_create: flag,
  ssh_keys: listOf(text),
  networks: listOf(id),
  placement_group: id,
  firewalls: listOf(object({}, { firewall: id })),
  public_net: object({}, all(flag, "enable_ipv4 enable_ipv6")),
});

const network = object(
  {
    ...resource,
    ip_range: text,
    protection,
    servers: listOf(id),
    routes: listOf(object(all(text, "destination gateway"))),
    subnets: listOf(object({ type: oneOf("cloud server vswitch"), ...all(text, "gateway network_zone") }, { ip_range: text })),
  },
  { load_balancers: listOf(id) },
);
const subnetOrder = object({ type: oneOf("cloud server vswitch"), network_zone: text }, { ip_range: text });
const networkOrder = object(all(text, "name ip_range"), { labels, subnets: listOf(subnetOrder) });
const chosen = { server: object({ id }), label_selector: object({ selector: text }) };
const firewallRule = object(
  { direction: oneOf("in out"), protocol: oneOf("tcp udp icmp esp gre") },
  { port: text, description: orNull(text), ...all(listOf(text), "source_ips destination_ips") },
);
const firewall = object({
  ...resource,
  rules: listOf(firewallRule),
  applied_to: listOf(object({ type: oneOf("server label_selector") }, chosen)),
});

const certificateType = oneOf("uploaded managed");
const certificateStatus = object(
  {},
  {
    issuance: oneOf("pending completed failed"),
    renewal: oneOf("scheduled pending failed unavailable"),
    error: orNull(object({}, all(text, "code message"))),
  },
);
const certificate = object(
  {
    ...resource,
    domain_names: listOf(text),
    used_by: references,
    ...all(orNull(text), "certificate fingerprint not_valid_before not_valid_after"),
  },
  { type: certificateType, status: orNull(certificateStatus) },
);
const certificateOrder = object(
  { name: text },
  { type: certificateType, labels, domain_names: listOf(text), ...all(text, "certificate private_key") },
);

const target = (more: Fields): JsonSchema =>
  object({ type: oneOf("server label_selector ip") }, { ...chosen, ip: object({ ip: text }), ...more });
const targetState = {
  use_private_ip: flag,
  health_status: listOf(object({}, { listen_port: integer, status: oneOf("healthy unhealthy unknown") })),
};
const healthCheck = object({ protocol: oneOf("tcp http"), ...all(integer, "port interval timeout retries") });
const serviceHttp = object({}, { certificates: listOf(id) });
const service = object(
  {
    protocol: oneOf("tcp http https"),
    ...all(integer, "listen_port destination_port"),
    proxyprotocol: flag,
    health_check: healthCheck,
  },
  { http: serviceHttp },
);
const balancerType = object({
  ...all(text, "name description"),
  deprecation,
  prices,
  ...all(number, "id max_assigned_certificates max_connections max_services max_targets"),
});
const balancerOrder = object(all(text, "name load_balancer_type"), { labels, location: text, network: id });
const balancer = object({
  ...resource,
  location,
  protection,
  algorithm: object({ type: oneOf("round_robin least_connections") }),
  included_traffic: integer,
  ...all(orNull(integer), "ingoing_traffic outgoing_traffic"),
  load_balancer_type: balancerType,
  private_net: listOf(object({}, { network: id, ip: text })),
  public_net: object({ enabled: flag, ...all(object({}, all(orNull(text), "ip dns_ptr")), "ipv4 ipv6") }),
  services: listOf(service),
  targets: listOf(target({ ...targetState, targets: listOf(target(targetState)) })),
});

const volume = object({
  ...resource,
  status: oneOf("creating available"),
  server: orNull(id),
  size: number,
  location,
  linux_device: text,
  format: orNull(text),
  protection,
});
const volumeOrder = object(
  { name: text, size: integer },
  { labels, ...all(text, "location format"), server: id, automount: flag },
);
const pricing = object({
  ...all(text, "currency vat_rate"),
  volume: object({ price_per_gb_month: object(all(text, "gross net")) }),
});

const pagination = object({
  ...all(number, "page per_page"),
  ...all(orNull(number), "previous_page next_page last_page total_entries"),
});
const search = { ...all(text, "name label_selector"), sort: oneOf("id id:asc id:desc") };

const list = (name: string, item: JsonSchema, query: Fields): OperationModel => ({
  parameters: Object.entries(query).map(([key, schema]) => ({ name: key, in: "query", required: false, schema })),
  body: null,
  responses: { 200: object({ [name]: listOf(item) }, { meta: object({ pagination }) }) },
});
const create = (body: JsonSchema, answer: JsonSchema): OperationModel => ({ parameters: [], body, responses: { 201: answer } });
const byId = (status: number, answer: JsonSchema | null, body: JsonSchema | null = null): OperationModel => ({
  parameters: [{ name: "id", in: "path", required: true, schema: id }],
  body,
  responses: { [status]: answer },
});
const listBelowId = (name: string, item: JsonSchema, query: Fields): OperationModel => {
  const listing = list(name, item, query);
  return { ...listing, parameters: [...byId(200, null).parameters, ...listing.parameters] };
};
const act = (body: JsonSchema | null = null): OperationModel => byId(201, object({ action }), body);

export const hetznerModel: ModelSlice = {
  version: "1.0.0",
  operations: {
    "GET /actions": list("actions", action, { id, status: actionStatus }),
    "GET /certificates": list("certificates", certificate, { ...search, type: certificateType }),
    "POST /certificates": create(certificateOrder, object({ certificate }, { action: orNull(action) })),
    "GET /certificates/{id}": byId(200, object({ certificate })),
    "DELETE /certificates/{id}": byId(204, null),
    "GET /firewalls": list("firewalls", firewall, search),
    "POST /firewalls": create(
      object({ name: text }, { labels, rules: listOf(firewallRule) }),
      object({ firewall, actions: listOf(action) }),
    ),
    "DELETE /firewalls/{id}": byId(204, null),
    "GET /firewalls/{id}": byId(200, object({ firewall })),
    "POST /firewalls/{id}/actions/set_rules": byId(
      201,
      object({ actions: listOf(action) }),
      object({ rules: listOf(firewallRule) }),
    ),
    "GET /images": list("images", image, {
      ...search,
      type: oneOf(imageKinds),
      status: oneOf("available creating"),
      architecture,
      include_deprecated: flag,
    }),
    "GET /images/{id}": byId(200, object({ image })),
    "GET /load_balancer_types": list("load_balancer_types", balancerType, { name: text }),
    "GET /load_balancers": list("load_balancers", balancer, search),
    "POST /load_balancers": create(balancerOrder, object({ load_balancer: balancer, action })),
    "DELETE /load_balancers/{id}": act(),
    "POST /load_balancers/{id}/actions/add_service": act(service),
    "POST /load_balancers/{id}/actions/delete_service": act(object({ listen_port: integer })),
    "POST /load_balancers/{id}/actions/add_target": act(target({ use_private_ip: flag })),
    "POST /load_balancers/{id}/actions/remove_target": act(target({})),
    "POST /load_balancers/{id}/actions/update_service": act(object({ listen_port: integer }, { http: serviceHttp })),
    "GET /locations": list("locations", location, { name: text }),
    "GET /networks": list("networks", network, search),
    "POST /networks": create(networkOrder, object({ network })),
    "DELETE /networks/{id}": byId(204, null),
    "GET /networks/{id}": byId(200, object({ network })),
    "GET /placement_groups": list("placement_groups", placementGroup, search),
    "POST /placement_groups": create(
      object({ name: text, type: oneOf("spread") }, { labels }),
      object({ placement_group: placementGroup }, { action: orNull(action) }),
    ),
    "DELETE /placement_groups/{id}": byId(204, null),
    "GET /placement_groups/{id}": byId(200, object({ placement_group: placementGroup })),
    "GET /pricing": { parameters: [], body: null, responses: { 200: object({ pricing }) } },
    "GET /server_types": list("server_types", serverType, { name: text }),
    "GET /servers": list("servers", server, { ...search, status: serverStatus }),
    "POST /servers": create(serverOrder, object({ server, action, next_actions: listOf(action), root_password: orNull(text) })),
    "GET /servers/{id}": byId(200, object({ server })),
    "PUT /servers/{id}": byId(200, object({ server }), object({}, { name: text, labels })),
    "DELETE /servers/{id}": byId(200, object({ action })),
    "POST /servers/{id}/actions/poweroff": act(),
    "POST /servers/{id}/actions/poweron": act(),
    "POST /servers/{id}/actions/reboot": act(),
    "POST /servers/{id}/actions/shutdown": act(),
    "GET /ssh_keys": list("ssh_keys", object({ ...resource, ...all(text, "fingerprint public_key") }), {
      ...search,
      fingerprint: text,
    }),
    "GET /volumes": list("volumes", volume, search),
    "POST /volumes": create(volumeOrder, object({ volume, action, next_actions: listOf(action) })),
    "GET /volumes/{id}": byId(200, object({ volume })),
    "PUT /volumes/{id}": byId(200, object({ volume }), object({}, { name: text, labels })),
    "DELETE /volumes/{id}": byId(204, null),
    "GET /volumes/{id}/actions": listBelowId("actions", action, { status: actionStatus }),
    "POST /volumes/{id}/actions/attach": act(object({ server: id }, { automount: flag })),
    "POST /volumes/{id}/actions/detach": act(object({})),
    "POST /volumes/{id}/actions/resize": act(object({ size: number })),
  },
};
