//! Expands an `async fn` into a function that returns its future in a box.

use proc_macro::TokenStream;
use quote::{format_ident, quote};
use syn::{
    Error, FnArg, ItemFn, Lifetime, ReceiverKind, ReturnType, Type, parse_quote,
    visit_mut::VisitMut,
};

use crate::lifetimes::ElidedLifetimes;

pub(crate) fn expand(arguments: &TokenStream, mut function: ItemFn) -> TokenStream {
    let send = match arguments.to_string().replace(' ', "").as_str() {
        "" => quote!(+ ::core::marker::Send),
        "?Send" => quote!(),
        _ => return quote!(compile_error!("expected `?Send` or no argument");).into(),
    };
    let signature = &mut function.sig;
    if signature.asyncness.take().is_none() || !signature.generics.params.is_empty() {
        let error = Error::new_spanned(signature, "expected an `async fn` without generics");
        return error.into_compile_error().into();
    }
    let mut elided = ElidedLifetimes::new(|_| parse_quote!('call));
    // Every argument moves into the future and is dropped with it, as in an `async fn`.
    let mut captures = Vec::new();
    let mut borrows_receiver = false;
    for (number, input) in signature.inputs.iter_mut().enumerate() {
        match input {
            FnArg::Receiver(receiver) => {
                match &mut receiver.kind {
                    ReceiverKind::Reference(_, lifetime, _) => {
                        *lifetime = Some(parse_quote!('call));
                        borrows_receiver = true;
                    }
                    ReceiverKind::Typed(_, own) => elided.visit_type_mut(own),
                    _ => {}
                }
                let receiver = receiver.self_token;
                captures.push(quote!(let _ = &#receiver;));
            }
            FnArg::Typed(argument) => {
                elided.visit_type_mut(&mut argument.ty);
                let name = format_ident!("argument_{number}");
                let pattern = std::mem::replace(&mut argument.pat, parse_quote!(#name));
                captures.push(quote!(let #name = #name; let #pattern = #name;));
            }
        }
    }
    let mut output: Type = match &signature.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => (**output).clone(),
    };
    elided.visit_type_mut(&mut output);
    let lifetime: Lifetime = if elided.named.is_empty() && !borrows_receiver {
        parse_quote!('static)
    } else {
        signature.generics = parse_quote!(<'call>);
        parse_quote!('call)
    };
    let future = quote!(::core::future::Future<Output = #output> #send);
    signature.output = parse_quote!(-> ::core::pin::Pin<Box<dyn #future + #lifetime>>);
    let body = &function.block.stmts;
    function.block = parse_quote!({
        Box::pin(async move {
            // Gives `return` and `?` their type.
            if let Some(never) = None::<#output> {
                return never;
            }
            #(#captures)*
            #(#body)*
        })
    });
    quote!(#function).into()
}
