/**
 * The part of two gRPC protocols that the driver speaks: CSI 1 (github.com/container-storage-interface/spec, csi.proto) and the kubelet's
 * registration of plugins (k8s.io/kubelet, pkg/apis/pluginregistration/v1). Fields that are not listed are skipped. An enum is an int32 on
 * the wire, and a oneof is its fields. The tests' client reads the original csi.proto.
 */
import type { ServiceDefinition } from "@grpc/grpc-js";
import { fromJSON } from "@grpc/proto-loader";

/** "NUMBER NAME TYPE" of each field. A call's request or response that is missing here has no fields. */
const messages: Readonly<Record<string, string>> = {
  Bool: "1 value bool",
  Timestamp: "1 seconds int64, 2 nanos int32",
  Typed: "1 type int32",
  Capability: "1 rpc Typed",
  PluginCapability: "1 service Typed, 2 volumeExpansion Typed",
  GetPluginInfoResponse: "1 name string, 2 vendorVersion string",
  GetPluginCapabilitiesResponse: "1 capabilities PluginCapability[]",
  ProbeResponse: "1 ready Bool",

  Empty: "",
  MountVolume: "1 fsType string, 2 mountFlags string[]",
  AccessMode: "1 mode int32",
  VolumeCapability: "1 block Empty, 2 mount MountVolume, 3 accessMode AccessMode",
  CapacityRange: "1 requiredBytes int64, 2 limitBytes int64",
  Topology: "1 segments map",
  TopologyRequirement: "1 requisite Topology[], 2 preferred Topology[]",
  SnapshotSource: "1 snapshotId string",
  ContentSource: "1 snapshot SnapshotSource, 2 volume Empty",
  Volume: "1 capacityBytes int64, 2 volumeId string, 4 contentSource ContentSource, 5 accessibleTopology Topology[]",
  Snapshot: "1 sizeBytes int64, 2 snapshotId string, 3 sourceVolumeId string, 4 creationTime Timestamp, 5 readyToUse bool",

  ControllerGetCapabilitiesResponse: "1 capabilities Capability[]",
  CreateVolumeRequest: `1 name string, 2 capacityRange CapacityRange, 3 volumeCapabilities VolumeCapability[], 4 parameters map,
    6 volumeContentSource ContentSource, 7 accessibilityRequirements TopologyRequirement, 8 mutableParameters map`,
  CreateVolumeResponse: "1 volume Volume",
  DeleteVolumeRequest: "1 volumeId string",
  ControllerPublishVolumeRequest: "1 volumeId string, 2 nodeId string, 3 volumeCapability VolumeCapability",
  ControllerUnpublishVolumeRequest: "1 volumeId string, 2 nodeId string",
  ValidateVolumeCapabilitiesRequest: "1 volumeId string, 3 volumeCapabilities VolumeCapability[]",
  Confirmed: "2 volumeCapabilities VolumeCapability[]",
  ValidateVolumeCapabilitiesResponse: "1 confirmed Confirmed, 2 message string",
  ListVolumesRequest: "1 maxEntries int32, 2 startingToken string",
  VolumeStatus: "1 publishedNodeIds string[]",
  VolumeEntry: "1 volume Volume, 2 status VolumeStatus",
  ListVolumesResponse: "1 entries VolumeEntry[], 2 nextToken string",
  ControllerExpandVolumeRequest: "1 volumeId string, 2 capacityRange CapacityRange, 4 volumeCapability VolumeCapability",
  ControllerExpandVolumeResponse: "1 capacityBytes int64, 2 nodeExpansionRequired bool",
  CreateSnapshotRequest: "1 sourceVolumeId string, 2 name string, 4 parameters map",
  CreateSnapshotResponse: "1 snapshot Snapshot",
  DeleteSnapshotRequest: "1 snapshotId string",
  ListSnapshotsRequest: "1 maxEntries int32, 2 startingToken string, 3 sourceVolumeId string, 4 snapshotId string",
  ListSnapshotsResponse: "1 entries CreateSnapshotResponse[], 2 nextToken string",

  NodeGetCapabilitiesResponse: "1 capabilities Capability[]",
  NodeGetInfoResponse: "1 nodeId string, 2 maxVolumesPerNode int64, 3 accessibleTopology Topology",
  NodeStageVolumeRequest: "1 volumeId string, 3 stagingTargetPath string, 4 volumeCapability VolumeCapability",
  NodeUnstageVolumeRequest: "1 volumeId string, 2 stagingTargetPath string",
  NodePublishVolumeRequest: `1 volumeId string, 3 stagingTargetPath string, 4 targetPath string, 5 volumeCapability VolumeCapability,
    6 readonly bool`,
  NodeUnpublishVolumeRequest: "1 volumeId string, 2 targetPath string",
  NodeGetVolumeStatsRequest: "1 volumeId string, 2 volumePath string",
  VolumeUsage: "1 available int64, 2 total int64, 3 used int64, 4 unit int32",
  NodeGetVolumeStatsResponse: "1 usage VolumeUsage[]",
  NodeExpandVolumeRequest: "1 volumeId string, 2 volumePath string, 3 capacityRange CapacityRange",
  NodeExpandVolumeResponse: "1 capacityBytes int64",

  GetInfoResponse: "1 type string, 2 name string, 3 endpoint string, 4 supportedVersions string[]",
  NotifyRegistrationStatusRequest: "1 pluginRegistered bool, 2 error string",
};

/** `name` is that of the service with its package, such as "csi.v1.Node". A request has all its fields; a missing message is null. */
export function defineService(name: string, calls: readonly string[]): ServiceDefinition {
  const typeOf = (message: string): string => (message in messages ? message : "Empty");
  const methods = calls.map((call) => [call, { requestType: typeOf(`${call}Request`), responseType: typeOf(`${call}Response`) }]);
  const types = Object.entries(messages).map(([message, text]) => [message, { fields: parseFields(text) }]);
  const nested = { ...Object.fromEntries(types), Service: { methods: Object.fromEntries(methods) } };
  const service = fromJSON({ nested }, { longs: Number, defaults: true })["Service"] as ServiceDefinition;
  return Object.fromEntries(Object.entries(service).map(([call, method]) => [call, { ...method, path: `/${name}/${call}` }]));
}

const parseFields = (text: string): object =>
  Object.fromEntries(
    Array.from(text.matchAll(/(\d+) (\w+) (\w+)(\[])?/g), ([, id, name, type, isList]) => [
      name,
      {
        id: Number(id),
        ...(type === "map" ? { keyType: "string", type: "string" } : { type }),
        ...(isList && { rule: "repeated" }),
      },
    ]),
  );
