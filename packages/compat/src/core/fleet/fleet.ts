export { cloudInstanceCondition as fleet } from "@aether/core/internal/cluster/cloud-instance-condition/instance-condition";
