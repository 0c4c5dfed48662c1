//! A workbook whose cells are all in memory: a binary `.xls` file, or the tables of an HTML page.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    io::{BufWriter, Write},
    rc::Rc,
};

use calamine::{DataRef, Dimensions, Sheet, SheetType, SheetVisible};

use super::{
    choice::{Sample, Sheets},
    convert::ConvertError,
    limits::{ADVICE, COLUMNS_MAX},
    merged::Merged,
    rows::{Layout, Rows, SheetCells},
    value,
};

/// Cells and merged ranges of all sheets together.
const CELLS_MAX: usize = 10_000_000;
const SHEETS_MAX: usize = 1_000;

/// The content of a cell. Dates and padded codes are already text.
#[derive(Debug, Clone)]
pub(super) enum CellValue {
    Number(f64),
    Text(Rc<str>),
}

impl CellValue {
    fn data(&self) -> DataRef<'_> {
        match self {
            Self::Number(number) => DataRef::Float(*number),
            Self::Text(text) => DataRef::SharedString(text),
        }
    }
}

struct GridSheet {
    metadata: Sheet,
    /// By row and column, from 0.
    cells: BTreeMap<(u32, u32), CellValue>,
    merged: Vec<Dimensions>,
}

/// The sheets of one file. A sheet is addressed by the index that [`Grid::add_sheet`] returns.
#[derive(Default)]
pub(super) struct Grid {
    sheets: Vec<GridSheet>,
    size: usize,
}

impl Grid {
    pub(super) fn sheet_count(&self) -> usize {
        self.sheets.len()
    }

    pub(super) fn has_cells(&self) -> bool {
        self.sheets.iter().any(|sheet| !sheet.cells.is_empty())
    }

    pub(super) fn add_sheet(&mut self, name: String, is_visible: bool) -> Result<usize, String> {
        if self.sheets.len() == SHEETS_MAX {
            return Err(format!("has more than {SHEETS_MAX} sheets: {ADVICE}"));
        }
        let visible = if is_visible {
            SheetVisible::Visible
        } else {
            SheetVisible::Hidden
        };
        self.sheets.push(GridSheet {
            metadata: Sheet {
                name,
                typ: SheetType::WorkSheet,
                visible,
            },
            cells: BTreeMap::new(),
            merged: Vec::new(),
        });
        Ok(self.sheets.len() - 1)
    }

    pub(super) fn set(
        &mut self,
        sheet: usize,
        place: (u32, u32),
        value: CellValue,
    ) -> Result<(), String> {
        check_column(place.1)?;
        self.count_cell()?;
        self.sheets[sheet].cells.insert(place, value);
        Ok(())
    }

    pub(super) fn merge(&mut self, sheet: usize, range: Dimensions) -> Result<(), String> {
        self.count_cell()?;
        self.sheets[sheet].merged.push(range);
        Ok(())
    }

    fn count_cell(&mut self) -> Result<(), String> {
        self.size += 1;
        if self.size > CELLS_MAX {
            return Err(format!("has more than {CELLS_MAX} cells: {ADVICE}"));
        }
        Ok(())
    }

    fn sheet(&self, name: &str) -> Option<&GridSheet> {
        self.sheets.iter().find(|sheet| sheet.metadata.name == name)
    }

    /// Writes the sheet `name` as text.
    pub(super) fn convert(
        &self,
        name: &str,
        layout: Layout,
        output: impl Write,
    ) -> Result<SheetCells, ConvertError> {
        let Some(sheet) = self.sheet(name) else {
            return Ok(SheetCells::default());
        };
        let merged = Merged::new(sheet.merged.clone());
        let mut rows = Rows::new(BufWriter::new(output), merged, layout);
        for (place, cell) in &sheet.cells {
            let data = cell.data();
            rows.see_type(*place, &data);
            rows.cell(*place, &value::text(&data).unwrap_or(Cow::Borrowed("")))?;
        }
        Ok(rows.finish()?)
    }
}

impl Sheets for Grid {
    fn list(&self) -> Vec<Sheet> {
        let sheets = self.sheets.iter();
        sheets.map(|sheet| sheet.metadata.clone()).collect()
    }

    fn sample(&mut self, name: &str) -> Sample {
        let mut sample = Sample::default();
        for (place, cell) in self.sheet(name).into_iter().flat_map(|sheet| &sheet.cells) {
            if !sample.add(*place, &cell.data()) {
                break;
            }
        }
        sample.aligned()
    }
}

/// Rejects a column, counted from 0, that no sheet can have.
pub(super) fn check_column(column: u32) -> Result<(), String> {
    if column as usize >= COLUMNS_MAX {
        return Err(format!("has more than {COLUMNS_MAX} columns"));
    }
    Ok(())
}
