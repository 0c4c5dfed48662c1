//! The orders of known shops: how they are signed, and what a table of them holds.

/// The defaults of the settings for one sender.
#[derive(Debug)]
pub(super) struct Preset {
    pub(super) name: &'static str,
    pub(super) signature_header: &'static str,
    pub(super) event: &'static str,
    /// The path of the time of an event, if it is more precise than the version.
    pub(super) event_time: Option<&'static str>,
    /// The events whose body is a whole order.
    pub(super) events: &'static [&'static str],
    /// The events whose body is only the ID of an order.
    pub(super) delete_events: &'static [&'static str],
    /// Whether a deleted order can come back.
    pub(super) restores: bool,
    /// How the unsigned test of the URL starts. A number follows.
    pub(super) ping: Option<&'static str>,
    /// Each identifier type and its column, strongest first.
    pub(super) identifiers: &'static [(&'static str, &'static str)],
    /// The name, type and path of each column. An identifier that is not stored has no type.
    pub(super) columns: &'static [[&'static str; 3]],
    /// Each column that is an array of objects, and its keys.
    pub(super) arrays: &'static [(&'static str, Keys)],
}

/// The name and type of each key.
type Keys = &'static [(&'static str, &'static str)];

pub(super) const MONEY: &str = "decimal(18,4)";

pub(super) static PRESETS: [Preset; 2] = [
    Preset {
        name: "woocommerce",
        signature_header: "X-WC-Webhook-Signature",
        event: "header:X-WC-Webhook-Topic",
        event_time: None,
        events: &["order.created", "order.updated", "order.restored"],
        delete_events: &["order.deleted"],
        restores: true,
        ping: Some("webhook_id="),
        // All guests have the `customer_id` 0, so it identifies no one.
        identifiers: &[("email", "email")],
        columns: &[
            ["order_id", "int", "id"],
            ["number", "text", "number"],
            ["status", "text", "status"],
            ["currency", "text", "currency"],
            ["total", MONEY, "total"],
            ["created_at", "timestamp", "date_created_gmt"],
            ["paid_at", "timestamp", "date_paid_gmt"],
            ["updated_at", "timestamp", "date_modified_gmt"],
            ["email", "", "billing.email"],
            // They do not lower `total`. Their own totals are negative.
            ["refunds", "text", "refunds[id,total]"],
            [
                "lines",
                "text",
                "line_items[product_id,variation_id,sku,name,quantity,total]",
            ],
        ],
        arrays: &[
            (
                "lines",
                &[
                    ("product_id", "int"),
                    ("variation_id", "int"),
                    ("sku", "text"),
                    ("name", "text"),
                    ("quantity", "int"),
                    ("total", MONEY),
                ],
            ),
            ("refunds", &[("id", "int"), ("total", MONEY)]),
        ],
    },
    Preset {
        name: "shopify",
        signature_header: "X-Shopify-Hmac-Sha256",
        event: "header:X-Shopify-Topic",
        event_time: Some("header:X-Shopify-Triggered-At"),
        events: &[
            "orders/create",
            "orders/updated",
            "orders/paid",
            "orders/cancelled",
            "orders/fulfilled",
            "orders/partially_fulfilled",
        ],
        delete_events: &["orders/delete"],
        restores: false,
        ping: None,
        identifiers: &[
            ("shopify_customer", "customer_id"),
            ("email", "email"),
            ("phone", "phone"),
        ],
        columns: &[
            ["order_id", "int", "id"],
            ["number", "text", "name"],
            ["status", "text", "financial_status"],
            ["currency", "text", "currency"],
            ["total", MONEY, "current_total_price|total_price"],
            ["created_at", "timestamp", "created_at"],
            ["cancelled_at", "timestamp", "cancelled_at"],
            ["updated_at", "timestamp", "updated_at"],
            ["customer_id", "", "customer.id"],
            ["email", "", "email|customer.email"],
            ["phone", "", "phone|customer.phone"],
            [
                "lines",
                "text",
                "line_items[product_id,variant_id,sku,title,quantity,current_quantity,price]",
            ],
        ],
        arrays: &[(
            "lines",
            &[
                ("product_id", "int"),
                ("variant_id", "int"),
                ("sku", "text"),
                ("title", "text"),
                ("quantity", "int"),
                ("current_quantity", "int"),
                ("price", MONEY),
            ],
        )],
    },
];
