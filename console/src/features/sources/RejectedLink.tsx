// A number of rejected rows that opens those rows.
import { useSession } from "@/api/session";
import { Link } from "@/app/navigation";
import { paths, withFragment } from "@/app/paths";
import { useFormat } from "@/i18n/format";

interface Props {
  count: bigint;
  /** The load's number, or the stream's name. */
  of: { load: bigint } | { source: string };
}

export function RejectedLink({ count, of }: Props) {
  const [f, { can }] = [useFormat(), useSession()];
  if (!count || !can("load") || !can("reveal")) return f.number(count);
  const filter = "load" in of ? { load: String(of.load) } : { source: of.source };
  return (
    <Link to={withFragment(paths.sources(), { tab: "rejected", ...filter })}>
      {f.number(count)}
    </Link>
  );
}
