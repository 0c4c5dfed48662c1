//! Expands each `async fn` into three: the body, a function that boxes it, and the trait's method.

use proc_macro::TokenStream;
use quote::{format_ident, quote};
use syn::{
    Error, FnArg, Ident, ImplItem, ImplItemFn, ItemImpl, Lifetime, Path, ReturnType, Type,
    TypePath, parse_quote,
    visit_mut::{self, VisitMut},
};

use crate::lifetimes::ElidedLifetimes;

pub(crate) fn expand(mut item: ItemImpl) -> TokenStream {
    let Some((path, _)) = item.trait_.clone() else {
        let error = Error::new_spanned(&item.self_ty, "expected the `impl` of a trait");
        return error.into_compile_error().into();
    };
    let names = item.items.iter().filter_map(|member| match member {
        ImplItem::Type(associated) => Some(associated.ident.clone()),
        _ => None,
    });
    let names = names.collect();
    let segments = path.segments.iter().map(|part| part.ident.to_string());
    let prefix = segments.collect::<Vec<_>>().join("_").to_lowercase();
    let mut associated = AssociatedTypes { path, names };
    let mut inherent = Vec::new();
    for member in &mut item.items {
        if let ImplItem::Fn(method) = member
            && method.sig.asyncness.is_some()
        {
            associated.visit_impl_item_fn_mut(method);
            inherent.extend(split(method, &prefix));
        }
    }
    let self_type = &item.self_ty;
    quote!(impl #self_type { #(#inherent)* } #item).into()
}

/// Turns `method` into what the trait declares, and returns the two inherent methods behind it.
fn split(method: &mut ImplItemFn, prefix: &str) -> [ImplItemFn; 2] {
    let name = method.sig.ident.clone();
    let body_name = format_ident!("{prefix}_{name}_body");
    let boxed_name = format_ident!("{prefix}_{name}_boxed");
    let mut body = method.clone();
    body.sig.ident = body_name.clone();
    let output: Type = match &method.sig.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => (**output).clone(),
    };
    let future = quote!(::core::future::Future<Output = #output> + ::core::marker::Send);
    let mut types: Vec<Type> = Vec::new();
    for input in &method.sig.inputs {
        if let FnArg::Typed(argument) = input {
            types.push((*argument.ty).clone());
        }
    }
    let arguments: Vec<Ident> = (0..types.len()).map(|n| format_ident!("arg{n}")).collect();

    let (shared, _) = name_lifetimes(&types, |_| parse_quote!('call));
    let boxed = parse_quote! {
        fn #boxed_name<'call>(&'call self, #(#arguments: #shared),*)
            -> ::core::pin::Pin<Box<dyn #future + 'call>>
        {
            Box::pin(self.#body_name(#(#arguments),*))
        }
    };
    let numbered = |number| Lifetime::new(&format!("'life{number}"), name.span());
    let (types, lifetimes) = name_lifetimes(&types, numbered);
    *method = parse_quote! {
        fn #name<'this, #(#lifetimes,)* 'future>(&'this self, #(#arguments: #types),*)
            -> ::core::pin::Pin<Box<dyn #future + 'future>>
        where
            'this: 'future,
            #(#lifetimes: 'future,)*
            Self: 'future,
        {
            self.#boxed_name(#(#arguments),*)
        }
    };
    [body, boxed]
}

/// `types` with a name for each elided lifetime, and those names in order.
fn name_lifetimes(types: &[Type], name: impl Fn(usize) -> Lifetime) -> (Vec<Type>, Vec<Lifetime>) {
    let mut types = types.to_vec();
    let mut elided = ElidedLifetimes::new(name);
    types
        .iter_mut()
        .for_each(|each| elided.visit_type_mut(each));
    (types, elided.named)
}

/// Qualifies `Self::Name` with the trait, because it is ambiguous in an inherent method.
struct AssociatedTypes {
    path: Path,
    names: Vec<Ident>,
}

impl VisitMut for AssociatedTypes {
    fn visit_type_path_mut(&mut self, found: &mut TypePath) {
        let segments: Vec<&Ident> = found.path.segments.iter().map(|part| &part.ident).collect();
        match segments.as_slice() {
            [first, name] if *first == "Self" && self.names.contains(name) => {
                let path = &self.path;
                *found = parse_quote!(<Self as #path>::#name);
            }
            _ => visit_mut::visit_type_path_mut(self, found),
        }
    }
}
