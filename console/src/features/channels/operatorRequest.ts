// What the operator must allow, according to a message of the server.
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";

export interface OperatorRequest {
  flag: string;
  value: string;
}

/** The flag and the value to add to it, if `detail` or a message in it is about an allow-list. */
export function operatorRequest(detail: Diagnostic | undefined): OperatorRequest | undefined {
  if (!detail) return undefined;
  const { host, port, name, directory, location } = detail.arguments;
  const requests: Record<string, [string, string | undefined]> = {
    host_not_allowed: ["--channel-hosts", `${host}:${port}`],
    variable_not_allowed: ["--channel-secret-variables", name],
    secret_file_not_allowed: ["--channel-secret-dirs", directory],
    location_not_allowed: ["--channel-file-roots", location],
  };
  const [flag, value] = requests[detail.id] ?? [];
  if (flag && value) return { flag, value };
  return Object.values(detail.nested).map(operatorRequest).find(Boolean);
}
