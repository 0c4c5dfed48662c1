// A table's display name as a link, or only its name if the table was deleted.
import { useTables } from "@/api/catalog";
import { Link } from "@/app/navigation";
import { paths } from "@/app/paths";
import { useFormat } from "@/i18n/format";

export function TableLink({ name }: { name: string }) {
  const f = useFormat();
  const table = useTables().data?.tables.find((each) => each.name === name);
  if (!table) return name;
  return (
    <Link to={paths.table(name)} title={name}>
      {f.name(table)}
    </Link>
  );
}
