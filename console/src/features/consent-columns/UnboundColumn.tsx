// The warning about one column that is not enforced, with the button that resolves it.
import BindButton from "./BindButton";
import { type ColumnName, useColumnTitle } from "./columns";
import { useT } from "./texts";

export default function UnboundColumn(name: ColumnName) {
  const t = useT();
  const title = useColumnTitle();
  return (
    <>
      {t("unbound", { column: title(name) })}
      <BindButton {...name} />
    </>
  );
}
