// The warnings of an audience that is about to be exported or frozen.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { useRead } from "@/api";
import {
  type CountRequestSchema,
  SegmentService,
} from "@/api/gen/tagma/segment/v1/segment_service_pb";
import { Warnings } from "@/ui/Warnings";

type Props = Pick<MessageInitShape<typeof CountRequestSchema>, "expression">;

export function AudienceWarnings({ expression }: Props) {
  return <Warnings of={useRead(SegmentService.method.count, { expression }).data} />;
}
