// The notice of one column that holds marketing, with the button that resolves it.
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
