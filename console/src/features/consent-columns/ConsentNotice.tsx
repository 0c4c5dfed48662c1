// Names the columns that may be consent, and hold marketing until a user decides.
import { TriangleAlert } from "lucide-react";
import ui from "@/ui/ui.module.css";
import { useConsentColumns } from "./columns";
import UnboundColumn from "./UnboundColumn";

export function ConsentNotice() {
  const columns = useConsentColumns({ unboundOnly: true }).data?.columns ?? [];
  if (columns.length === 0) return null;
  return (
    <div role="status" className={ui.notice} data-warning data-testid="consent">
      <TriangleAlert size={16} />
      <div className={ui.noticeText}>
        {columns.map((one) => (
          <div key={`${one.table}.${one.column}`}>
            <UnboundColumn {...one} />
          </div>
        ))}
      </div>
    </div>
  );
}
