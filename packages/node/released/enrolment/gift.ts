export {
  type JoinBundle as Gift,
  type GivenConfiguration,
  type NodeFileText,
  type SecretFiles,
  fileNames,
  filesOf,
  joinBundleBody as giftBody,
  joinBundleBytesMax as giftBytesMax,
} from "../../src/enrolment/join-bundle.ts";
